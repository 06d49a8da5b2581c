// SPDX-License-Identifier: Apache-2.0
// Writes what the fuzz targets start from: joinery_fuzz_seeds FOLDER. The golden vectors in the
// form of each target, and the datagrams of two engines.
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>

#include <gossip/detail/shared/log_file.hpp>
#include <stream/detail/checkpointer/messages.hpp>
#include <stream/detail/worker/checkpoint_request.hpp>
#include <stream/detail/worker/job_checkpoint.hpp>
#include <stream/outbox.hpp>
#include <stream/progress.hpp>
#include <wire/json.hpp>

#include "../golden/family.hpp"
#include "../gossip/support/set_sample.hpp"
#include "../gossip/support/stored_sample.hpp"
#include "../stream/support/journal_keeper.hpp"
#include "engines.hpp"
#include "sync_scene.hpp"
#include "target.hpp"

namespace {

namespace fs = std::filesystem;

class folder {
public:
    explicit folder(const fs::path& path) : path_(path) { fs::create_directories(path_); }

    void add(const fuzz::bytes& seed) {
        std::ofstream out(path_ / std::to_string(++count_), std::ios::binary);
        out.write(reinterpret_cast<const char*>(seed.data()),
                  static_cast<std::streamsize>(seed.size()));
        if (!out.flush()) throw std::runtime_error("cannot write " + path_.string());
    }

private:
    fs::path path_;
    std::size_t count_ = 0;
};

void append_part(fuzz::bytes& to, fuzz::view part) {
    to.push_back(static_cast<std::byte>(part.size() % 256));
    to.push_back(static_cast<std::byte>(part.size() / 256));
    to.insert(to.end(), part.begin(), part.end());
}

// The value twice, so that it is joined with itself until bits change.
void write_family(const golden::family& family, folder to) {
    for (const golden::vector& v : family.vectors) {
        std::size_t which = 0;
        while (family.codecs[which].type != v.type) ++which;
        const auto value = fuzz::view(v.encoding).subspan(family.codecs[which].framed ? 7 : 0);
        fuzz::bytes seed{static_cast<std::byte>(which)};
        append_part(seed, value);
        seed.insert(seed.end(), value.begin(), value.end());
        to.add(seed);
    }
}

// Each value of a type alone, and merged into those before it.
void write_merges(const golden::family& family, std::string_view type, folder to) {
    fuzz::bytes all;
    for (const golden::vector& v : family.vectors) {
        if (v.type != type) continue;
        fuzz::bytes seed{std::byte{0}};
        append_part(seed, fuzz::view(v.encoding).subspan(7));
        to.add(seed);
        all.insert(all.end(), seed.begin(), seed.end());
    }
    to.add(all);
}

// Random bytes are steps of all kinds.
void write_rich_texts(folder to) {
    joinery::gossip::random random(1);
    for (int i = 0; i < 30; ++i) {
        fuzz::bytes seed(160);
        for (std::byte& each : seed) each = static_cast<std::byte>(random.below(256));
        to.add(seed);
    }
    write_merges(golden::sequences_family(), "rich_text", to);
}

// Enough rows for a block, in each format.
void write_log_blocks(folder to) {
    for (int format = 0; format < 6; ++format) {
        std::string text{static_cast<char>(format), 0, 8, 40, 100};
        for (int i = 0; i < 8; ++i) text += "1,\"a\",2\r\n3,b,4\n";
        const fuzz::view seed = std::as_bytes(std::span(text));
        to.add({seed.begin(), seed.end()});
    }
}

// Each vector as a batch, and as a block of a segment.
void write_shards(folder to) {
    for (const golden::vector& v : golden::shards_family().vectors)
        for (const int mode : {0, 1}) {
            fuzz::bytes seed{static_cast<std::byte>(mode), std::byte{0}};
            append_part(seed, v.encoding);
            to.add(seed);
        }
}

void write_engines(folder receive, folder repair, folder files) {
    const fuzz::pair busy = fuzz::mid_life();
    // few, because each of them is run before the first new input
    const std::size_t step = busy.said.size() / 40 + 1;
    for (std::size_t i = 0; i < busy.said.size(); i += step) {
        const auto message = fuzz::opened(busy.said[i].bytes);
        for (const unsigned how : {2U, 3U, 7U}) {
            fuzz::bytes seed{static_cast<std::byte>(how)};
            append_part(seed, message);
            receive.add(seed);
        }
        fuzz::bytes raw{std::byte{1}};
        append_part(raw, busy.said[i].bytes);
        receive.add(raw);
        if (i % (4 * step) != 0) continue;
        fuzz::bytes told{std::byte{1}};
        append_part(told, message);
        repair.add(told);
    }
    for (const auto& each : busy.said) {
        if (!fuzz::opened(each.bytes).empty()) continue;
        fuzz::bytes greeting{std::byte{8 + 4 + 1}};
        append_part(greeting, fuzz::view(each.bytes).first(each.bytes.size() - 8));
        receive.add(greeting);
    }
    fuzz::bytes snapshot = busy.both[0].snapshot();
    snapshot.erase(snapshot.begin(), snapshot.begin() + 6);
    snapshot.front() = std::byte{1};
    files.add(snapshot);
}

// The records of a whole sweep, for each of its two sides.
void write_sweep(folder to) {
    namespace inner = fuzz::gossip::detail;
    fuzz::pair busy = fuzz::mid_sweep();
    busy.run_for(std::chrono::seconds(2));
    for (const bool from_server : {false, true}) {
        fuzz::bytes seed{static_cast<std::byte>(from_server)}, record;
        std::uint64_t next = 0;
        for (const auto& each : busy.said) {
            const auto message = fuzz::opened(each.bytes);
            inner::sweep_chunk chunk;
            if (message.empty() || static_cast<inner::kind>(message[0]) != chunk.of ||
                !inner::decode_body(std::span(message).subspan(1), {}, chunk))
                continue;
            if (inner::is_from_server(chunk.nonce) != from_server || chunk.number != next) continue;
            ++next;
            record.insert(record.end(), chunk.bytes.begin(), chunk.bytes.end());
            if (chunk.index + 1 != chunk.count) continue;
            seed.push_back(std::byte{0});
            append_part(seed, std::exchange(record, {}));
            to.add(seed);
        }
    }
}

// A few messages in a row of each kind of a transfer; and the steps of some handovers.
void write_transfer(folder to) {
    fuzz::pair busy = fuzz::mid_transfer();
    using kind = fuzz::gossip::detail::kind;
    busy.run_for(std::chrono::milliseconds(100));
    std::map<kind, std::vector<fuzz::bytes>> told;
    for (const auto& each : busy.said) {
        auto message = fuzz::opened(each.bytes);
        if (message.empty()) continue;
        const auto what = static_cast<kind>(message[0]);
        if (each.to == fuzz::address_of(0) && what >= kind::flow_probe) {
            told[what].push_back(message);
        } else if (what == kind::flow_probe) { // a report of ever more losses
            message[0] = static_cast<std::byte>(kind::flow_report);
            message.push_back(static_cast<std::byte>(told[kind::flow_report].size() % 128));
            told[kind::flow_report].push_back(message);
        }
    }
    for (const auto& [what, messages] : told)
        for (std::size_t first = 0; first < messages.size(); first += messages.size() / 4 + 1) {
            fuzz::bytes seed{std::byte{0}};
            for (std::size_t at = first; at < (std::min)(first + 4, messages.size()); ++at) {
                seed.push_back(std::byte{0});
                append_part(seed, messages[at]);
            }
            to.add(seed);
        }
    const auto steps = [&](auto... each) {
        to.add({std::byte{1}, static_cast<std::byte>(each)...});
    };
    steps(2, 2, 6, 2, 1, 4, 0, 1, 3, 0, 0);             // the replica leaves, and gets sums
    steps(1, 2, 0, 7, 0, 2, 2);                         // it is asked for sums
    steps(0, 0, 7, 0, 4, 11, 0, 7, 3, 1, 2, 3, 4, 5, 6, // it passes a reduced parcel on
          7, 8, 1, 1, 3, 0, 0);
}

// Two names with their incarnations; the target adds the hash.
void write_members(folder to) {
    fuzz::bytes seed{std::byte{40}, std::byte{0}, std::byte{2}};
    for (const char name : {'a', 'b'}) {
        seed.insert(seed.end(), {std::byte{1}, static_cast<std::byte>(name)});
        seed.insert(seed.end(), 8, std::byte{7});
    }
    to.add(seed);
}

void write_cuts(folder to) {
    namespace stream = joinery::stream;
    stream::progress known;
    known.certificate.update({}, stream::track{{}, 1}, [](auto& cut, auto by) {
        return cut.assign(by, stream::stable_cut{20, {1, 2}});
    });
    const auto said = fuzz::wire::encode_nested(known);
    fuzz::bytes pair{std::byte{0}};
    append_part(pair, said);
    pair.insert(pair.end(), said.begin(), said.end());
    to.add(pair);
    stream::detail::checkpoint_header head;
    head.at = {20, 19, 1, 0};
    const auto cut = stream::detail::job_checkpoint::encode(head, fuzz::bytes(9), fuzz::bytes(9));
    fuzz::bytes one{std::byte{1}};
    one.insert(one.end(), cut.begin(), cut.end());
    to.add(one);
    // 600 bytes of 7 at offset 0, as the last piece, compressed and with a wrong hash
    fuzz::wire::writer w;
    for (const unsigned each : {0U, 0U, 600U}) w.varint(each);
    w.fixed64(0);
    for (const unsigned each : {100U, 7U, 250U, 7U, 250U, 7U})
        w.u8(static_cast<std::uint8_t>(each));
    fuzz::bytes message{std::byte{2}, std::byte{2}, std::byte{1}};
    append_part(message, w.take());
    to.add(message);
    w.varint(cut.size());
    w.raw(cut);
    fuzz::bytes answer{std::byte{3}};
    append_part(answer, w.take());
    const auto question = stream::detail::checkpoint_request<>{{}, {20, {}}, 0, {}}.encode();
    answer.insert(answer.end(), question.begin(), question.end());
    to.add(answer);
}

// A job of two members at epoch 1, and the messages of epoch 2, for each of the two.
void write_journal(folder to) {
    namespace stream = joinery::stream;
    keyed_support::journal_keeper job;
    stream::keyed_state state;
    stream::outbox<std::string> output(state);
    const auto table =
        state.ordered_table<std::tuple<std::string, std::int16_t, std::string>, std::string>(1);
    const auto expiring = state.expiring_table<std::string, std::uint64_t>(2);
    const keyed_support::restore_event restore = job.next_generation();
    job.restore(state, restore);
    output.restore(restore);
    while (const auto step = output.poll_step()) output.answered(*step, {});
    for (const std::string text : {"a", "b"}) {
        table.put(0, {text, 1, text}, text);
        table.erase(0, {"a", 1, text == "b" ? "a" : ""});
        ++expiring.update(0, text, {});
        output.emit(0, text);
        output.reject(0, {});
        job.run_epoch(state);
    }
    fuzz::bytes seed = job.journals.at(0).bytes;
    seed.insert(seed.begin(), std::byte{9});
    to.add(seed);

    namespace inner = stream::detail::checkpointing;
    inner::head at;
    at.sequence = at.generation = at.epoch = 1;
    at.owners = {inner::nobody};
    at.features = {inner::journals_feature, inner::ties_feature};
    at.inputs["in"] = inner::nobody;
    at.ties["in"] = 0;
    inner::manifest& content = at.checkpoints.emplace_back().content;
    content.objects[{1, 1, 0, 0}] = {9, {}};
    content.groups[0] = {};
    content.journals[0] = {{1, 1}, 3, {{{1, 1, 0, 0}, 2, 7}}};
    to.add(fuzz::wire::encode_nested(std::pair(false, inner::featured_head<>{at})));
}

void write_compression(folder to) {
    fuzz::bytes original(600);
    for (std::size_t at = 0; at < original.size(); ++at)
        original[at] = static_cast<std::byte>(at % 30 == 0 ? at : at % 7);
    const auto message = joinery::gossip::detail::compressed(original).value_or(original);
    to.add({message.begin() + 1, message.end()});
}

/// The leader leaves, and the second member follows its journals over two heads.
fuzz::bytes warm_up_seed(joinery::stream::detail::checkpointing::head at) {
    namespace inner = joinery::stream::detail::checkpointing;
    at.features = {inner::journals_feature};
    inner::manifest& content = at.checkpoints.front().content;
    for (std::uint32_t index = 0; index < 18; ++index) {
        const inner::object_name name{1, 1, 1, index};
        content.objects[name] = inner::object_info::of(std::string(16, 'x'));
        content.journals[index % 3].extents.push_back({name, 2, 8});
    }
    fuzz::bytes seed;
    const auto step = [&](std::uint8_t what, std::uint8_t member, const auto& value) {
        seed.insert(seed.end(), {std::byte{what}, std::byte{member}});
        append_part(seed, fuzz::wire::encode_nested(value));
    };
    step(0, 2, inner::featured_head<>{at});
    step(2, 1, inner::call{.what = inner::call::kind::plan, .plan = {1, {0}}});
    step(2, 1, inner::call{inner::call::kind::new_head, ++at.sequence});
    step(0, 2, inner::featured_head<>{at});
    step(2, 1, inner::call{inner::call::kind::new_head, at.sequence});
    step(2, 1, inner::call{.what = inner::call::kind::lost_object, .object = {1, 1, 1, 2}});
    return seed;
}

void write_checkpointer(folder to) {
    namespace inner = joinery::stream::detail::checkpointing;
    const inner::object_name name{1, 1, 0, 0};
    inner::report share;
    share.generation = share.epoch = 2;
    share.has_restored = true;
    share.share.objects[name] = inner::object_info::of(std::string(16, 'x'));
    share.share.groups[2][inner::of_state] = {{name, 0, 4}};
    inner::manifest all = share.share;
    for (const unsigned group : {0U, 1U}) all.groups[group][group] = {{name, 4 + 4 * group, 4}};
    inner::head at;
    at.sequence = at.generation = 2;
    at.epoch = 1;
    at.timeout_ms = 5000;
    at.members = {{{1}, "a", "a", ""}, {{2}, "b", "b", ""}};
    at.owners = {0, 0, 1};
    at.inputs["in"] = 0;
    at.checkpoints.push_back({{{1, 1}}, {}, {}, all});
    to.add(warm_up_seed(at));
    for (const int own : {1, 2}) {
        fuzz::bytes seed;
        const auto step = [&](int what, int number, const auto&... value) {
            seed.insert(seed.end(), {static_cast<std::byte>(what), static_cast<std::byte>(number)});
            (append_part(seed, fuzz::wire::encode_nested(value)), ...);
        };
        step(0, own, at);
        step(1, 2, inner::message{share, {at.token()}});
        auto news = inner::notice::of(at, joinery::stream::epoch_kind::regular);
        for (; news.epoch <= 2; ++news.epoch) step(1, 1, inner::message{news, {at.token()}});
        step(2, 3 - own, inner::call{});
        step(2, 3 - own, inner::call{inner::call::kind::ready, 1, 0, inner::worker_state{}});
        step(1, 2, inner::message{share, inner::message_extension{at.token(), true, {"in"}}});
        step(3, 6); // a rollback
        for (int i = 0; i < 2; ++i) step(4, 50);
        to.add(seed);
    }
}

// A message of each kind is added to each direction, after the hellos.
void write_set_link(folder to) {
    constexpr std::byte pass_up{0}, pass_down{1}, add_up{4}, add_down{5};
    const std::string_view rest("\x06team/a\0\0\0\0\0\0\0\0\0\x01x", 18);
    for (int kind = 0; kind <= 14; ++kind)
        for (const std::byte add : {add_up, add_down}) {
            fuzz::bytes body{static_cast<std::byte>(kind)};
            for (const char each : rest) body.push_back(static_cast<std::byte>(each));
            fuzz::bytes seed{std::byte(kind), pass_up, pass_down, add};
            append_part(seed, body);
            to.add(seed);
        }
}

// Each message of a real session: a request alone, and a reply after the real server's.
void write_sync(folder requests, folder replies) {
    namespace inner = joinery::gossip::detail;
    const auto followed_by = [](fuzz::bytes seed, const fuzz::bytes& message) {
        append_part(seed, std::span(message).first(message.size() - 4));
        return seed;
    };
    for (std::size_t number = 0; number < fuzz::sync_scene::count; ++number) {
        fuzz::sync_scene scene(number);
        joinery::gossip::sync_session session(scene.client, fuzz::sync_scene::session_seed);
        fuzz::bytes earlier{static_cast<std::byte>(number)};
        while (const auto request = session.request()) {
            requests.add(followed_by({earlier.front()}, *request));
            inner::sync_reply reply;
            inner::decode_sync_message(scene.server.answer(*request), reply);
            reply.request = 0; // matches any request
            session.receive(inner::encode_sync_message(reply));
            replies.add(followed_by(earlier, inner::encode_sync_message(reply)));
            append_part(earlier, {});
        }
    }
}

// The entries of a real record, without their frames.
void write_stored_document(folder to) {
    namespace gossip = joinery::gossip;
    for (const bool is_compacted : {false, true}) {
        const auto record = stored_notes::sample_place(is_compacted).records.at("document");
        fuzz::bytes seed{std::byte{0}};
        gossip::log_file(1).read(record, [&](auto, fuzz::view body) { append_part(seed, body); });
        to.add(seed);
        seed = record;
        seed.insert(seed.begin(), std::byte{1});
        to.add(seed);
    }
}

// The bodies of a real set's frames: whole, with damage in each record, and without the catalogue.
void write_set_folder(folder to) {
    using frame = joinery::storage::detail::log_frame;
    const auto records = stored_notes::sample_folder().records;
    for (const int damage : {0, 20, 128, 250})
        for (const bool has_catalogue : {true, false}) {
            fuzz::bytes seed;
            for (const auto& [name, record] : records) {
                if (name == "catalogue" && !has_catalogue) continue;
                fuzz::bytes bodies;
                for (auto each = frame::at(record, 0); each; each = frame::at(record, each->end))
                    append_part(bodies, each->body);
                append_part(seed, std::as_bytes(std::span(name)));
                seed.push_back(static_cast<std::byte>(damage));
                append_part(seed, bodies);
            }
            to.add(seed);
        }
}

} // namespace

int main(int argc, char** argv) {
    if (argc != 2) {
        std::cerr << "usage: " << argv[0] << " FOLDER\n";
        return 2;
    }
    try {
        const fs::path root = argv[1];
        for (const golden::family& each : golden::all_families())
            write_family(each, folder(root / each.name));
        write_engines(folder(root / "receive"), folder(root / "repair"), folder(root / "files"));
        write_merges(golden::causal_family(), "ordered_tree<string>",
                     folder(root / "ordered_tree"));
        write_rich_texts(folder(root / "rich_text"));
        folder(root / "brief") // a register's overwrite
            .add(joinery::wire::from_hex(
                "07010100000000000000010001010100000000000000010001020161"));
        write_sweep(folder(root / "sweep"));
        write_transfer(folder(root / "transfer"));
        write_set_link(folder(root / "set_link"));
        write_sync(folder(root / "sync_server"), folder(root / "sync_client"));
        write_stored_document(folder(root / "stored_document"));
        write_set_folder(folder(root / "set_folder"));
        write_members(folder(root / "members"));
        folder(root / "recovery").add({std::byte{1}, std::byte{1}, std::byte{0}, std::byte{4}});
        write_shards(folder(root / "shard_node"));
        write_checkpointer(folder(root / "checkpointer"));
        write_journal(folder(root / "journal"));
        write_compression(folder(root / "compression"));
        folder(root / "bundle").add(joinery::wire::from_hex("0001020304050607080102020a0b"));
        write_cuts(folder(root / "cuts"));
        folder(root / "live").add({std::byte{0}, std::byte{2}});
        folder backups(root / "backup");
        backups.add({std::byte{1}, std::byte{1}, std::byte{1}, std::byte{'a'}, std::byte{0}});
        backups.add(joinery::wire::from_hex( // a pcap with one datagram
            "a1b2c3d40000000000000000000000000000000000000065"
            "00000000000000000000002c0000002c"
            "4500002c00000000001100000a0000010a0000021b591b5a00180000"
            "03070000000000000000000000000000"));
        folder(root / "channel") // a forged packet with one byte of a message
            .add({std::byte{11}, std::byte{2}, std::byte{3}, std::byte{1}, std::byte{1},
                  std::byte{5}});
        folder(root / "job_archive").add({std::byte{1}, std::byte{1}, std::byte{0}});
        folder(root / "sinks").add({std::byte{2}, std::byte{1}, std::byte{2}});
        folder(root / "store_operations").add({std::byte{1}, std::byte{3}, std::byte{0}});
        folder rows(root / "aggregate");
        for (const int kind : {0, 1, 2})
            rows.add({static_cast<std::byte>(kind), std::byte{70}, std::byte{0}});
        folder(root / "at_rest").add({std::byte{1}, std::byte{9}, std::byte{1}, std::byte{0}});
        folder(root / "trace").add({std::byte{12}, std::byte{1}, std::byte{15}, std::byte{1}});
        folder(root / "formats").add({std::byte{0}, std::byte{0}, std::byte{'1'}});
        write_log_blocks(folder(root / "log_blocks"));
        folder(root / "log_reader")
            .add({std::byte{2}, std::byte{0}, std::byte{0}, std::byte{'a'}, std::byte{'\n'}});
        folder(root / "text_files")
            .add({std::byte{1}, std::byte{0}, std::byte{1}, std::byte{0}, std::byte{'a'}});
    } catch (const std::exception& e) {
        std::cerr << e.what() << '\n';
        return 1;
    }
}
