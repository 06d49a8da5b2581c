// SPDX-License-Identifier: Apache-2.0
// A node of shards: any batches of members that have the secret, or any segments on its disk.
#include "../shards/rig.hpp"
#include "target.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <vector>

namespace shard_node_target {

namespace {

using namespace ledgers;
using namespace std::chrono_literals;

const shards::options chosen{.replicas = 2, .shards = 1, .scrub_every = 1s, .least_log = 0};

/// Whatever has happened, a write ends, and a start finds all that the node has.
void check_alive(rig& one, const disk& its) {
    one.turn();
    one.sent<detail::reply>(3);
    one.core.peers.reset(3);
    one.request(3, 1);
    one.sync();
    const detail::reply last = one.sent<detail::reply>(3).at(0);
    fuzz::require(last.ended == shards::outcome::done || last.why == shards::reason::erased,
                  "a write is done");
    fuzz::require(one.copy().context.leq(restored(its, chosen).store[0].context), "all is stored");
}

class conversation {
public:
    void step(fuzz::source& in) {
        const std::uint8_t what = in.byte();
        const auto from = static_cast<detail::member>(1 + what / 16 % 2);
        switch (what % 16) {
            case 1: one_.push(from, in.byte(), in.below(2) == 0 ? "a" : "b"); break;
            case 2: one_.request(from, in.byte(), 2); break;
            case 3:
                one_.give(from, detail::report{0, founded({1 + in.below(4)}), 0, in.byte()});
                break;
            case 4: one_.pass(1ms * (1 << in.below(16))); break;
            case 5: one_.turn(); break;
            case 6: from == 1 ? one_.list({1, 2}) : one_.list({0, 2}); break;
            case 7: one_.core.peers.reset(from); break;
            case 8: call(); break;
            case 10: respond<detail::push>(from, detail::kind::ack, in.part()); break;
            case 11:
                for (const auto& each : one_.sent<detail::report>(from))
                    one_.give(from, detail::confirm{0, each.offer});
                break;
            case 12: one_.give(from, detail::answer{0, {}, founded({1, 2}), in.part()}); break;
            case 13:
                one_.core.parts.absence.heard();
                one_.give(from, detail::hello{in.byte()});
                for (const auto& each : one_.sent<detail::refresh>(from))
                    one_.give(from, detail::refreshed{each});
                break;
            case 9:
            case 14: respond<detail::extended_request>(from, detail::kind::reply, in.part()); break;
            case 15: one_.give(from, detail::spare{0, {stranger, 1 + in.below(4)}}); break;
            default: give(from, in.part());
        }
        all_bytes_ += 64;
    }
    void finish() {
        check_alive(one_, disk_);
        fuzz::require(have_equal_copies(one_.core.store, restored(disk_, chosen).store, 1),
                      "the log restores the copy");
    }

private:
    void give(detail::member from, fuzz::view messages) {
        all_bytes_ += messages.size();
        // Each request of 25 bytes may be answered with all that has come before.
        fuzz::bounded(all_bytes_, 64 + messages.size() / 8, "memory of a batch",
                      [&] { one_.give_batch(from, messages); });
    }
    void call() {
        const auto ignore = [](const auto&) {};
        one_.node.write("a", repeatable_post{}, {}, ignore);
        one_.node.read("a", {}, ignore);
        one_.node.scatter(shards::census{}, {}, ignore);
        one_.pass();
    }
    /// Any bytes behind the right tag.
    template <class Asked>
    void respond(detail::member from, detail::kind with, fuzz::view rest) {
        for (const Asked& each : one_.sent<Asked>(from)) {
            wire::writer body, w;
            body.varint(each.tag);
            body.raw(rest);
            detail::put(w, static_cast<detail::entry>(with), body.bytes());
            give(from, w.bytes());
        }
    }

    disk disk_;
    rig one_{disk_, chosen, {0, 1}};
    std::size_t all_bytes_ = 0;
};

disk disk_of(fuzz::source& in) {
    disk made;
    std::uint64_t number = 1;
    for (unsigned n = 0; n < 8 && !in.empty(); ++n) {
        const std::uint8_t how = in.byte();
        number += how % 3;
        wire::writer header;
        detail::put(header, detail::entry::header,
                    detail::segment_header{.layout = {1, 2, wire::type_id<ledger>()}});
        std::vector<bytes> blocks;
        if ((how & 4U) == 0) blocks.push_back(header.take());
        const fuzz::view entries = in.part();
        blocks.emplace_back(entries.begin(), entries.end());
        add_segment(made, number, blocks);
        bytes& all = made.records[detail::segment(number).name()].bytes;
        if ((how & 8U) != 0) all = blocks.back();
        if ((how & 16U) != 0 && !all.empty()) all[in.below(all.size())] ^= std::byte{in.byte()};
        if ((how & 32U) != 0) all.resize(in.below(all.size() + 1));
    }
    return made;
}
void start_from(fuzz::source& in) {
    const std::size_t size = in.all().size();
    disk its = disk_of(in);
    try {
        fuzz::bounded(size, 128, "memory of a replay", [&] { const restored once(its, chosen); });
    } catch (const wire::decode_error&) {
        return;
    } catch (const std::invalid_argument&) {
        return;
    }
    rig one(its, chosen, {0, 1});
    check_alive(one, its);
}

} // namespace

// Input: an even byte and the steps of a conversation, or an odd one and segments.
void run(const std::uint8_t* data, std::size_t size) {
    fuzz::source in(std::as_bytes(std::span(data, size)));
    if (in.byte() % 2 == 1) return start_from(in);
    conversation with;
    for (unsigned n = 0; n < 48 && !in.empty(); ++n) with.step(in);
    with.finish();
}

const fuzz::target target("shard_node", run);

} // namespace shard_node_target
