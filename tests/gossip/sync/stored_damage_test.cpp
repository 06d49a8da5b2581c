// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// A stored_document whose record is torn, damaged, or changed under the running program.
#include "../../extras/support/scratch.hpp"
#include "../../extras/support/whole_files.hpp"
#include "../support/stored_notes.hpp"

#include "../../cases.hpp"
#include "../../support/disk.hpp"
#include <extras/encoded_backend.hpp>
#include <gossip/random.hpp>
#include <storage/file_backend.hpp>
#include <storage/key_value_backend.hpp>
#include <testing/memory_store.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace stored_damage_test {

using namespace stored_notes;
using doctest::Contains;
using gossip::document_damaged;
using storage::store_failure;
namespace extras = joinery::extras;
namespace testing = joinery::testing;
using keys = std::vector<std::string>;

document salvage(memory_place& place) {
    return document::salvage(memory_backend{&place}, next_seed(), options);
}
keys keys_of(const document& doc) { return doc.state().notes.keys(); }
std::string text_of(const bytes& record) { return std::string(extras::detail::text_view(record)); }

gossip::detail::document_setup without_compaction() {
    gossip::detail::document_setup setup(next_seed());
    setup.min_log = SIZE_MAX;
    return setup;
}

/// A record with one update for each note.
struct notebook {
    explicit notebook(std::size_t notes = 0) {
        for (std::size_t i = 0; i < notes; ++i) add("text");
    }
    /// The keys ascend.
    void add(const std::string& text) {
        all.push_back(std::to_string(100 + all.size()));
        put(doc, all.back(), text);
        ends.push_back(record().size());
    }
    bytes& record() { return place.records.at("document"); }
    void zero(std::size_t from, std::size_t to) {
        std::ranges::fill(std::span(record()).subspan(from, to - from), std::byte{0});
    }
    /// The keys of the notes outside the range, both ends included.
    keys without(std::size_t first, std::size_t last) const {
        keys rest;
        for (std::size_t i = 0; i < all.size(); ++i)
            if (i < first || i > last) rest.push_back(all[i]);
        return rest;
    }

    memory_place place;
    document doc{memory_backend{&place}, without_compaction(), {.max_entry = 2U << 20U}};
    keys all;
    std::vector<std::size_t> ends; ///< of the updates' frames
};

/// The file of another document, whose notes have the keys `foreign0` and so on.
std::string foreign_record() {
    memory_place place;
    document other = open(place);
    for (int i = 0; i < 20; ++i) put(other, "foreign" + std::to_string(i));
    return text_of(place.records.at("document"));
}

TEST_CASE("in a database, a second opening fences the first, which stops answering (rule D3)") {
    const auto store = std::make_shared<testing::memory_store>();
    const auto open_window = [&] {
        return document(storage::key_value_backend(store, "notes/"), next_seed());
    };
    document first = open_window();
    put(first, "first");
    document::session running = first.sync();
    document second = open_window();
    CHECK_THROWS_AS(put(first, "late"), storage::store_fenced);

    const gossip::document<app> peer;
    CHECK_THROWS_AS(first.answer(peer.message({})), storage::store_fenced);
    CHECK_THROWS_AS(first.update([](app&, auto) { return app{}; }), storage::store_fenced);
    CHECK_THROWS_AS(first.merge({}), storage::store_fenced);
    CHECK_THROWS_AS(first.message({}), storage::store_fenced);
    CHECK_THROWS_AS(first.sync(), storage::store_fenced);
    CHECK_THROWS_AS(running.request(), storage::store_fenced);
    CHECK_FALSE(first.state().notes.contains("late"));
    put(second, "second");
    CHECK(open_window().state().notes.keys() == std::vector<std::string>{"first", "second"});
}

TEST_CASE("a record that cannot be read is an error, and no empty document") {
    testing::disk disk(1);
    const auto open_on_disk = [&] {
        return document(storage::basic_file_backend("/doc", 1 << 20, disk.files()), next_seed());
    };
    document doc = open_on_disk();
    put(doc, "a");
    disk.spoil("/doc/document");
    CHECK_THROWS_WITH_AS(open_on_disk(), Contains("cannot be read"), store_failure);
}

TEST_CASE("a record that is deleted under a running program is written again") {
    const extras_test::scratch folder;
    {
        document doc(storage::file_backend{folder.path()}, next_seed());
        put(doc, "a");
        put(doc, "b");
        REQUIRE(std::filesystem::remove(folder.path() / "document"));
        put(doc, "c");
    }
    CHECK(document(storage::file_backend{folder.path()}, next_seed()).state().notes.size() == 3);
}

TEST_CASE("a file that changes under a running program loses no acknowledged update (rule D6)") {
    struct files_without_births : storage::record_files {
        static std::uint64_t born(int) { return 0; }
    };
    const extras_test::scratch folder;
    const std::filesystem::path file = folder.path() / "document";
    const auto open_folder = [&] {
        return document(storage::basic_file_backend<files_without_births>(folder.path()));
    };
    {
        document doc = open_folder();
        put(doc, "a");
        const std::string backup = extras_test::read_file(file);
        put(doc, "b");
        const std::string same_size(extras_test::read_file(file).size(), 'x');
        SUBCASE("deleted") { std::filesystem::remove(file); }
        SUBCASE("emptied") { std::filesystem::resize_file(file, 0); }
        SUBCASE("a backup is copied over it") { std::ofstream(file) << backup; }
        SUBCASE("a file of the same size is copied over it") { std::ofstream(file) << same_size; }
        put(doc, "c");
        put(doc, "d");
    }
    CHECK(keys_of(open_folder()) == keys{"a", "b", "c", "d"});
}

TEST_CASE("a deleted record of torn bytes is begun again") {
    const extras_test::scratch folder;
    notebook book(2);
    std::ofstream(folder.path() / "document") << text_of(book.record()) << "torn";
    std::ofstream(folder.path() / "document-torn") << "earlier";
    document doc(storage::file_backend{folder.path()});
    std::filesystem::remove(folder.path() / "document-torn");
    put(doc, "later");
    CHECK(extras_test::read_file(folder.path() / "document-torn") == "torn");
}

TEST_CASE("a write that is cut or ends in zeros opens, and its bytes are kept (rule D13)") {
    notebook book(2);
    SUBCASE("a note") { book.add(std::string(200, 'x')); }
    SUBCASE("a note that holds a record") { book.add(foreign_record().substr(0, 400)); }
    const bytes whole = book.record();
    for (std::size_t at = book.ends[1] + 1; at < whole.size(); ++at) {
        for (const std::size_t size : {at, whole.size()}) {
            CAPTURE(at);
            memory_place place{{{"document", whole}}};
            bytes& torn = place.records.at("document");
            torn.resize(at);
            torn.resize(size);
            if (torn == whole) continue;
            const std::string dropped = text_of(torn).substr(book.ends[1]);
            document doc = open(place);
            REQUIRE(keys_of(doc) == book.without(2, 2));
            REQUIRE(doc.torn_bytes() == dropped.size());
            put(doc, "later");
            REQUIRE(text_of(place.records.at("document-torn")) == dropped);
        }
    }
}

TEST_CASE("a cut write of a large value with many would-be frames opens (rule D13)") {
    notebook book(1);
    std::string value;
    while (value.size() < 100'000) value += "\x90\x80\x02\x01\x02"; // 32 KiB of an update
    book.add(value);
    book.record().pop_back();
    CHECK(keys_of(open(book.place)) == book.without(1, 1));
}

TEST_CASE("any wrong byte is damage, and a salvage loses at most its entry (rules D13, D14)") {
    notebook book(3);
    const bytes whole = book.record();
    const std::size_t before_updates = 2 * book.ends[0] - book.ends[1];
    for (std::size_t at = 0; at < whole.size(); ++at) {
        CAPTURE(at);
        memory_place place{{{"document", whole}}};
        place.records.at("document")[at] ^= std::byte{0x10};
        if (place.records.at("document")[at] == std::byte{0} && at + 1 == whole.size()) continue;
        REQUIRE_THROWS_WITH_AS(open(place), Contains("salvage"), document_damaged);
        const document saved = salvage(place);
        REQUIRE(place.appends + place.replaces == 0);

        const auto hit = wire::as_size(std::ranges::upper_bound(book.ends, at) - book.ends.begin());
        const bool is_length = hit > 0 && at == book.ends[hit - 1];
        const bool is_confirmed_link = hit < 2 && at >= book.ends[hit] - 8;
        if (is_length || is_confirmed_link) REQUIRE(saved.torn_bytes() == 0);
        if (saved.torn_bytes() == 0 || at + 4 < before_updates)
            REQUIRE(keys_of(saved) == book.all);
        else if (keys_of(saved) != book.all)
            REQUIRE(keys_of(saved) == book.without(hit, hit));
    }
}

TEST_CASE("a last frame whose length has grown is damaged, and not cut short (rule D13)") {
    notebook book(2);
    book.record()[book.ends[0]] = std::byte{0x7f};
    CHECK_THROWS_AS(open(book.place), document_damaged);
    CHECK(keys_of(salvage(book.place)) == book.all);
}

TEST_CASE("a bad sector is damage although the last write is cut (rules D13, D14)") {
    notebook book(40);
    book.zero(512, 1024);
    book.record().resize(book.record().size() - 5);
    const bytes damaged = book.record();
    CHECK_THROWS_AS(open(book.place), document_damaged);

    keys readable;
    std::size_t lost = damaged.size() - book.ends[38];
    for (std::size_t i = 0; i < 39; ++i) {
        const bool is_hit = book.ends[i] > 512 && book.ends[i - 1] - 8 < 1024;
        if (is_hit) lost += book.ends[i] - book.ends[i - 1];
        if (!is_hit) readable.push_back(book.all[i]);
    }
    document saved = salvage(book.place);
    CHECK(keys_of(saved) == readable);
    CHECK(saved.torn_bytes() == lost);

    book.place.fails = true;
    CHECK_THROWS_AS(put(saved, "lost"), store_failure);
    book.place.fails = false;
    gossip::document<app> server({}, options);
    CHECK(sync_with(saved, server).status == sync_status::done);
    CHECK(server.state().notes.keys() == readable);
    CHECK(book.place.records.at("document-torn") == damaged);
    CHECK(open(book.place).state() == server.state());
}

TEST_CASE("a bad sector across the last two writes is damage (rule D13)") {
    notebook book(1);
    book.add(std::string(1000, 'x'));
    book.add(std::string(1000, 'x'));
    book.zero(1024, 1536);
    CHECK_THROWS_AS(open(book.place), document_damaged);
}

TEST_CASE("a salvage keeps each entry that damage in several places has not touched (rule D14)") {
    notebook book(30);
    for (std::uint64_t seed = 0; seed < joinery_test::share_of(2000U); ++seed) {
        CAPTURE(seed);
        gossip::random dice(seed);
        memory_place place = book.place;
        bytes& record = place.records.at("document");
        for (std::uint64_t places = 1 + dice.below(4); places > 0; --places) {
            const auto rest = std::span(record).subspan(wire::as_size(dice.below(record.size())));
            const std::size_t size = dice.chance(1, 2) ? 1 : wire::as_size(dice.below(200));
            const bool has_zeros = dice.chance(1, 2);
            for (std::byte& each : rest.first(std::min(size, rest.size())))
                each = has_zeros ? std::byte{0} : static_cast<std::byte>(dice.next());
        }
        document saved = salvage(place);
        REQUIRE(crdt::leq(saved.state(), book.doc.state()));
        for (std::size_t i = 1; i < book.all.size(); ++i) {
            const auto with_link = [&](const bytes& of) {
                return std::span(of).first(book.ends[i]).subspan(book.ends[i - 1] - 8);
            };
            if (std::ranges::equal(with_link(record), with_link(book.record())))
                REQUIRE(saved.state().notes.contains(book.all[i]));
        }
        put(saved, "later");
        REQUIRE(open(place).state() == saved.state());
    }
}

TEST_CASE("a salvage keeps two entries between a bad body and a bad link") {
    notebook book(5);
    book.record()[book.ends[1] - 12] ^= std::byte{1};
    book.zero(book.ends[2] - 8, book.ends[2]);
    CHECK(keys_of(salvage(book.place)) == book.without(1, 1));
}

TEST_CASE("a salvage takes no entry from a record that is stored in a value (rule D14)") {
    const std::string foreign = foreign_record();
    notebook book(3);
    std::size_t inner_offset = 0;
    SUBCASE("a whole record") {}
    SUBCASE("one without its head") { inner_offset = 10; }
    book.add(foreign.substr(inner_offset));
    book.add("text");
    const std::size_t begin = book.ends[2];
    const bytes whole = book.record();
    for (const auto& [from, to] :
         {std::pair(begin + 2, begin + 3),                                 // the kind
          std::pair(begin + 12, begin + 20), std::pair(begin, begin + 10), // the length
          std::pair(begin, begin + 300),                                   // and the inner head
          std::pair(begin + 600, begin + 700)}) {
        CAPTURE(from - begin);
        CAPTURE(to - begin);
        book.record() = whole;
        book.zero(from, to);
        CHECK(keys_of(salvage(book.place)) == book.without(3, 3));
    }
}

TEST_CASE("a salvage leaves out frames in a value even if their numbers fit (rule D14)") {
    const std::string foreign = foreign_record();
    notebook book(1);
    book.add(foreign.substr(foreign.size() / 2));
    book.record().back() ^= std::byte{1};
    CHECK(keys_of(salvage(book.place)) == book.without(1, 1));
}

TEST_CASE("a salvage takes linear time on bytes that all look like long frames") {
    notebook book(2);
    std::string value;
    // Without a limit, a search would hash 512 KiB for each of 50,000 offsets.
    while (value.size() < 1'030'000) value += "\x80\x80\x20\x01\x02\x01\x01\x01JN";
    book.add(value);
    book.add(std::string(200, 'x'));
    book.add(std::string(150, 'x'));
    for (int i = 0; i < 2; ++i) book.add(std::string(5000, 'x')); // behind a spent limit
    book.zero(book.ends[1], book.ends[1] + 20);
    CHECK(keys_of(salvage(book.place)) == book.without(2, 2));
}

TEST_CASE("a salvage keeps long entries behind many damaged lengths (rule D14)") {
    constexpr std::size_t notes = 300;
    notebook book(notes);
    for (int i = 0; i < 2; ++i) book.add(std::string(300'000, 'x'));
    for (std::size_t i = 0; i < notes; i += 3) {
        book.zero(book.ends[i] - 8, book.ends[i]);
        wire::store_varint(&book.record()[book.ends[i]], 290'000);
    }
    CHECK(salvage(book.place).state().notes.contains(book.all[notes]));
}

TEST_CASE("a salvage takes linear time if bad bodies and bad links alternate") {
    notebook book(1);
    bytes& record = book.record();
    const auto entry = gossip::detail::document_entry::of_servers(0, {});
    for (int i = 0; i < 10'000; ++i) {
        const std::size_t begin = record.size();
        for (int frames = 0; frames < 3; ++frames) entry.append_to(record);
        const std::size_t frame_size = (record.size() - begin) / 3;
        record[begin + 1] ^= std::byte{1};
        record[begin + 2 * frame_size - 1] ^= std::byte{1};
    }
    CHECK(keys_of(salvage(book.place)) == book.all);
}

TEST_CASE("a salvage of an undamaged document is a plain start, and else takes a new id") {
    memory_place place;
    memory_place cache;
    document doc = open_with_cache(place, cache);
    const crdt::replica_id id = id_of_an_update(doc);
    const std::size_t first_end = place.records.at("document").size();
    id_of_an_update(doc);
    const auto salvage_with_cache = [&] {
        return document::salvage(memory_backend{&place}, options, memory_backend{&cache});
    };
    doc = salvage_with_cache();
    CHECK(id_of_an_update(doc) == id);
    id_of_an_update(doc);
    CHECK_FALSE(place.records.contains("document-torn"));

    place.records.at("document")[first_end - 12] ^= std::byte{1};
    CHECK_THROWS_WITH_AS(document::salvage(memory_backend{&place}, {.hash_key = "bert"}),
                         Contains("hash_key"), store_failure);
    doc = salvage_with_cache();
    CHECK(id_of_an_update(doc) != id);
}

TEST_CASE("a server keeps its id without its head and its snapshot, and its devices refill it") {
    memory_place place;
    memory_place phone_place;
    document server = open(place);
    document phone = open(phone_place);
    put(phone, "in the snapshot", std::string(2000, 'x'));
    REQUIRE(sync_with(phone, server).status == sync_status::done);
    server = open(place);
    put(phone, "in the log");
    REQUIRE(sync_with(phone, server).status == sync_status::done);

    bytes& record = place.records.at("document");
    for (const std::size_t at : {3U, 1000U}) record[at] ^= std::byte{0x40};
    server = salvage(place);
    CHECK(server.server_id() == phone.server_id());
    CHECK(keys_of(server) == keys{"in the log"});
    CHECK(sync_with(phone, server).status == sync_status::done);
    CHECK(open(place).state() == phone.state());
}

TEST_CASE("a lost mark only makes its update unsent again") {
    notebook book(2);
    gossip::document<app> server({}, options);
    REQUIRE(sync_with(book.doc, server).status == sync_status::done);
    const std::size_t marked = book.record().size();
    book.add("text");
    book.record()[marked - 10] ^= std::byte{0x40};
    document saved = salvage(book.place);
    CHECK(keys_of(saved) == book.all);
    CHECK(sync_with(saved, server).status == sync_status::done);
    CHECK(server.state() == saved.state());
    CHECK_FALSE(saved.has_unsent());
}

TEST_CASE("under an encoded backend, a torn write is reported and damage has a salvage") {
    memory_place place;
    const auto encoded = [&] { return extras::encoded_backend(memory_backend{&place}, {}); };
    std::vector<std::size_t> ends;
    document doc(encoded());
    for (const char* key : {"a", "b", "c", "d", "e"}) {
        put(doc, key);
        ends.push_back(place.records.at("document").size());
    }
    CHECK_THROWS_WITH_AS(salvage(place), Contains("no codec"), store_failure);

    bytes& record = place.records.at("document");
    std::string dropped;
    SUBCASE("torn") {
        record.pop_back();
        dropped = text_of(record).substr(ends[3]);
        CHECK(document(encoded()).torn_bytes() == dropped.size());
        doc = document(encoded());
        CHECK(keys_of(doc) == keys{"a", "b", "c", "d"});
    }
    SUBCASE("damaged") {
        record[ends[0] + 30] ^= std::byte{1};
        dropped = text_of(record);
        CHECK_THROWS_WITH_AS(document{encoded()}, Contains("salvage"), document_damaged);
        doc = document::salvage(encoded());
        CHECK(keys_of(doc) == keys{"a", "d", "e"}); // the checksum of "c" needs the link of "b"
        CHECK(doc.torn_bytes() > 0);
    }
    SUBCASE("zeros in place of the marker") {
        std::fill_n(record.begin(), 30, std::byte{0});
        dropped = text_of(record);
        doc = document::salvage(encoded());
        CHECK(keys_of(doc) == keys{"c", "d", "e"});
    }
    SUBCASE("other bytes in place of the marker") {
        std::fill_n(record.begin(), 30, std::byte{'x'});
        dropped = text_of(record);
        CHECK_THROWS_AS(document{encoded()}, document_damaged);
        CHECK(text_of(record) == dropped);
        doc = document::salvage(encoded());
        CHECK(keys_of(doc) == keys{"c", "d", "e"});
    }
    SUBCASE("only the marker is damaged") {
        record[1] ^= std::byte{1};
        dropped = text_of(record);
        doc = document::salvage(encoded());
        CHECK(keys_of(doc) == keys{"a", "b", "c", "d", "e"});
    }
    SUBCASE("the record of torn bytes is damaged too") {
        place.records["document-torn"] = record;
        place.records["document-torn"].resize(20);
        record.pop_back();
        dropped = text_of(place.records["document-torn"]) + text_of(record).substr(ends[3]);
        doc = document(encoded());
    }
    put(doc, "later");
    CHECK(document(encoded()).state() == doc.state());
    CHECK(text_of(encoded().read_all().at(1).bytes) == dropped);
}

TEST_CASE("a plain record that holds an encoded one is encoded like any other") {
    memory_place inner;
    document other(extras::encoded_backend(memory_backend{&inner}, {}));
    for (const char* key : {"a", "b"}) put(other, key);
    notebook book(1);
    book.add(text_of(inner.records.at("document")));
    const document doc(extras::encoded_backend(memory_backend{&book.place}, {}), options);
    CHECK(keys_of(doc) == book.all);
}

TEST_CASE("a record that is cut short within its snapshot is damaged (rule D13)") {
    memory_place whole;
    document doc = open(whole);
    force_compaction(doc, whole);
    for (const std::size_t size : {0U, 10U, 18U, 1000U, 50'000U}) {
        memory_place place = whole;
        place.records.at("document").resize(size);
        CHECK_THROWS_AS(open(place), document_damaged);
        document saved = salvage(place);
        put(saved, "later");
        CHECK(open(place).state() == saved.state());
    }
}

} // namespace stored_damage_test
