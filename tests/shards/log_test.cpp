// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../cases.hpp"
#include "rig.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace log_test {

using namespace ledgers;
using gossip::event_kind;

const shards::options lazy{.replicas = 1, .shards = 1};
const shards::options eager{.replicas = 1, .shards = 1, .least_log = 0};

std::string name_of(std::uint64_t segment) { return detail::segment(segment).name(); }
bytes& bytes_of(disk& on, std::uint64_t segment) { return on.records.at(name_of(segment)).bytes; }
std::size_t count(const restored& start, event_kind kind) {
    return static_cast<std::size_t>(
        std::ranges::count(start.env.events, kind, &gossip::event::kind));
}
/// Starts a node, and lets it write until it has compacted its log.
void compact(disk& its, std::uint32_t note) {
    rig one(its, eager, {0});
    while (one.core.env.counters.compactions == 0) {
        for (int left = 8; left > 0; --left) one.push(1, note, "filler");
        one.turn();
    }
}

/// Three segments of two blocks each. In segment n is the own write n with note 100 + n, and then
/// the stranger's write n; the second of these came in an answer.
struct history {
    history() {
        for (std::uint32_t n = 1; n <= 3; ++n) {
            rig one(files, lazy, {0});
            one.found();
            one.request(1, 100 + n);
            one.sync();
            newest_block = bytes_of(files, n).size();
            causal_context more = one.copy().context;
            more.add({stranger, n});
            if (n == 2)
                one.core.store.take(
                    detail::answer{0, one.copy().context, more, space_with("b", n)});
            else
                one.push(1, n, "b");
            one.sync();
            id = one.copy().id;
            REQUIRE(one.copy().last == n);
        }
    }

    /// What holds whatever was lost.
    void check(restored& start) const {
        detail::copy& found = start.store[0];
        for (std::uint32_t n = 1; n <= 3; ++n) {
            if (found.context.contains({id, n})) CHECK(has(found, "a", 100 + n));
            if (found.context.contains({stranger, n})) CHECK(has(found, "b", n));
        }
        if (found.id == id) CHECK(found.last == 3);
    }
    /// The segment stays as it is, and is reported, through restarts and compactions.
    static void check_kept(disk on, std::uint64_t segment) {
        const bytes before = bytes_of(on, segment);
        compact(on, 10);
        compact(on, 11);
        REQUIRE(on.records.contains(name_of(segment)));
        CHECK(bytes_of(on, segment) == before);
        CHECK(count(restored(on, lazy), event_kind::store_damaged) >= 1);
    }

    disk files;
    crdt::replica_id id;
    std::size_t newest_block = 0; ///< where it begins
};

TEST_CASE("a whole log is restored without a report, and keeps its id") {
    const history past;
    restored start(past.files, lazy);
    past.check(start);
    CHECK(start.store[0].context.size() == 7);
    CHECK(start.store[0].has_own_writes());
    CHECK(start.env.events.empty());
}

TEST_CASE("the golden segment is restored, and names stay in their shards") {
    constexpr std::string_view hex = // shards.segment of tests/golden/shards.json
        "8a0201805b8a0a010a0101018cb9f0f30e01000208f100000000000000054500000251000000000000000200"
        "01a80200f100000000000000010000280161015100000000000000ac02010b01905381830501070000000162"
        "015100000000000000020200071b00025100000000000000020001a80200f100000000000000010000064f51"
        "00000000000000ac020000025100000000000000020001a80200f10000000000000001000028016101510000"
        "0000000000ac02010b0190538183050107000000016201510000000000000002020003260051000000000000"
        "00ad0201f1000000000000000100000161010b01905381830501070000000410005100000000000000ae0200"
        "016302008b4e06a5f5f5fa74";
    disk its;
    its.records[name_of(1)].name = "shards-log-0000000000000001";
    for (std::size_t at = 0; at < hex.size(); at += 2)
        bytes_of(its, 1).push_back(
            static_cast<std::byte>(std::stoi(std::string(hex.substr(at, 2)), nullptr, 16)));
    restored start(its, lazy);
    CHECK(start.env.events.empty());
    CHECK(start.store[0].context == founded({1, 2, 300, 301, 302}));
    CHECK(start.store[0].id == stranger);
    CHECK(start.store[0].last == 302);
    CHECK(has(start.store[0], "a", 7));
    CHECK_FALSE(has(start.store[0], "a", 0));
    CHECK((has(start.store[0], "b", 0) && has(start.store[0], "c", 0)));

    const detail::layout usual{4096, 3, wire::type_id<ledger>()};
    CHECK(usual.shard_of("anna") == 2238);
    CHECK(usual.fingerprint() == 0x680f8093U);
}

TEST_CASE("only a busy log whose syncs queue waits for a fuller block, for 20 ms at most") {
    using std::chrono::milliseconds;
    detail::environment env{{}, {1, 1}, nullptr, gossip::random(1)};
    detail::store store(env, {});
    const auto wait_of_block = [&](int entries, int sync_ms) {
        for (; entries > 0; --entries) store.drop(0);
        const auto began = env.now;
        auto write = store.poll();
        if (!write) {
            env.now = store.log.deadline();
            write = store.poll();
        }
        const auto waited = env.now - began;
        REQUIRE(write);
        env.now += milliseconds(sync_ms);
        if (write) store.log.done(write->id);
        return waited / milliseconds(1);
    };
    for (const int entries : {100, 1, 100, 1}) CHECK(wait_of_block(entries, 30) == 0); // slow disk
    wait_of_block(100, 1);
    wait_of_block(100, 1000); // one outlier
    CHECK(wait_of_block(1, 1) <= 2);
    for (int left = 30; left > 0; --left) CHECK(wait_of_block(128, 30) == 0);
    CHECK(wait_of_block(100, 30) == 20);
    for (int left = 30; left > 0; --left) wait_of_block(1, 30);
    CHECK(wait_of_block(1, 30) == 0);
}

TEST_CASE("a flipped bit anywhere in a log is reported, and claims no dot and no id") {
    history past;
    for (std::uint64_t segment = 1; segment <= 3; ++segment) {
        bytes& all = bytes_of(past.files, segment);
        for (std::size_t bit = 0; bit < 8 * all.size();
             bit += joinery_test::divisor() > 1 ? 7 : 1) {
            CAPTURE(segment);
            CAPTURE(bit);
            all[bit / 8] ^= static_cast<std::byte>(1U << bit % 8);
            restored start(past.files, lazy);
            past.check(start);
            CHECK(count(start, event_kind::store_damaged) != 0);
            if (bit % 91 == 0) history::check_kept(past.files, segment);
            all[bit / 8] ^= static_cast<std::byte>(1U << bit % 8);
        }
    }
}

TEST_CASE("a segment that is cut anywhere is reported, and claims no dot and no id") {
    const history past;
    for (std::uint64_t segment = 1; segment <= 3; ++segment) {
        disk cut = past.files;
        for (bytes& all = bytes_of(cut, segment); !all.empty();) {
            all.pop_back();
            CAPTURE(segment);
            CAPTURE(all.size());
            restored start(cut, lazy);
            past.check(start);
            CHECK((count(start, event_kind::store_damaged) == 0) == (segment == 3));
            if (segment < 3 && all.size() % 16 == 0) history::check_kept(cut, segment);
            // Without its last whole block, the newest segment is that of an earlier time.
            if (segment == 3 && all.size() != past.newest_block)
                CHECK(count(start, event_kind::new_incarnation) == 1);
        }
    }
}

TEST_CASE("a torn write is no damage, also at later starts") {
    history past;
    bytes& all = bytes_of(past.files, 3);
    SUBCASE("it is short") { all.pop_back(); }
    SUBCASE("it is zeros") {
        std::fill(all.begin() + static_cast<long>(past.newest_block), all.end(), std::byte{0});
    }
    {
        rig one(past.files, lazy, {0});
        one.request(1, 104);
        one.sync();
        CHECK(one.copy().id != past.id);
    }
    CHECK(count(restored(past.files, lazy), event_kind::store_damaged) == 0);
    compact(past.files, 10);
    CHECK_FALSE(past.files.records.contains(name_of(3)));
}

TEST_CASE("a missing or unreadable segment is reported by name, and the others count") {
    const history past;
    for (std::uint64_t segment = 1; segment <= 3; ++segment)
        for (const bool is_missing : {false, true}) {
            if (is_missing && segment == 3) continue; // nothing knows of it
            CAPTURE(segment);
            disk harmed = past.files;
            harmed.records.at(name_of(segment)).readable = false;
            if (is_missing) harmed.records.erase(name_of(segment));
            restored start(harmed, lazy);
            past.check(start);
            CHECK(start.store[0].context.last(past.id) == segment - 1); // each builds on the last
            CHECK(start.store[0].context.last(stranger) == (segment == 3 ? 2 : 3));
            CHECK_FALSE(start.store[0].has_own_writes());
            REQUIRE(start.env.events.size() == 4 - segment);
            CHECK(start.env.events[0].names.at(0) ==
                  name_of(segment) + (is_missing ? " is missing" : " cannot be read"));
            if (!is_missing) history::check_kept(harmed, segment);
        }
}

TEST_CASE("writes that build on an unreadable segment are kept until it can be read") {
    history past;
    past.files.records.at(name_of(2)).readable = false;
    history::check_kept(past.files, 3);
    compact(past.files, 10);
    past.files.records.at(name_of(2)).readable = true;
    restored start(past.files, lazy);
    CHECK(start.env.events.empty());
    for (const std::uint32_t note : {101U, 102U, 103U}) CHECK(has(start.store[0], "a", note));
}

TEST_CASE("a segment that can be read again is not erased before its writes are stored anew") {
    history past;
    past.files.records.at(name_of(1)).readable = false;
    compact(past.files, 10);
    past.files.records.at(name_of(1)).readable = true;
    {
        rig one(past.files, lazy, {0});
        REQUIRE(has(one.copy(), "b", 1));
        one.push(1, 11);
        one.turn();
    }
    CHECK(has(restored(past.files, lazy).store[0], "b", 1));
    compact(past.files, 12);
    CHECK_FALSE(past.files.records.contains(name_of(1)));
    CHECK(has(restored(past.files, lazy).store[0], "b", 1));
}

TEST_CASE("a handoff does not drop the writes of a segment that it could not read") {
    history past;
    past.files.records.at(name_of(1)).readable = false;
    {
        rig one(past.files, lazy, {1});
        one.core.store.drop(0);
        one.sync();
    }
    past.files.records.at(name_of(1)).readable = true;
    CHECK(has(restored(past.files, lazy).store[0], "b", 1));
}

TEST_CASE("a compaction may be cut at any write, and within it") {
    const shards::options chosen{.replicas = 1, .shards = 8, .least_log = 0};
    disk its;
    rig one(its, chosen, {0});
    std::uint32_t n = 1;
    for (; n < 900; ++n) one.push(1, n, std::to_string(n) + std::string(1000, 'x'));
    one.sync();
    one.core.store.consider_compaction();
    std::uint32_t writes = 0;
    for (disk before = its;; before = its, ++writes) {
        CAPTURE(writes);
        if (writes < 4) one.request(1, ++n);
        if (writes < 4) one.core.store.drop(writes % 2 == 0 ? writes : 8 - writes);
        if (!one.store_one()) break;
        restored start(its, chosen);
        CHECK(have_equal_copies(start.store, one.core.store, 8));
        CHECK(start.env.events.empty());
        const std::uint32_t shard = one.node.shard_of("a");
        CHECK(start.store[shard].id == one.copy(shard).id);
        CHECK(start.store[shard].last == one.copy(shard).last);

        if (its.records.size() < before.records.size()) continue;
        disk torn = its;
        torn.records.rbegin()->second.bytes.pop_back();
        restored later(torn, chosen);
        CHECK(have_equal_copies(later.store, restored(before, chosen).store, 8));
        CHECK(count(later, event_kind::store_damaged) == 0);
    }
    CHECK(writes >= 5);
    CHECK(one.core.env.counters.compactions == 1);
    CHECK_FALSE(its.records.contains(name_of(1)));
}

TEST_CASE("no segment is erased while a write of its compaction is under way") {
    history past;
    rig one(past.files, eager, {0});
    for (int left = 100; left > 0; --left) one.push(1, 1);
    one.sync();
    one.core.store.consider_compaction();
    REQUIRE(one.store_one());
    REQUIRE(one.core.store.poll());
    CHECK_FALSE(one.core.store.poll());
}

TEST_CASE("segments that cannot be erased cause no further compactions") {
    disk its;
    rig one(its, eager, {0});
    one.refuses_erasures = true;
    for (int left = 100; left > 0; --left) one.push(1, 1);
    for (int second = 0; second < 10; ++second) one.turn();
    CHECK(one.core.env.counters.compactions == 1);
    one.refuses_erasures = false;
    one.push(1, 2);
    one.sync();
    CHECK_FALSE(its.records.contains(name_of(1)));
}

TEST_CASE("an idle member does not compact, however large its contexts are") {
    disk its;
    rig one(its, eager, {0});
    for (std::uint32_t n = 1; n < 400; n += 2) one.push(1, n);
    one.core.store.take(detail::answer{0, {}, [] {
                                           causal_context many;
                                           for (std::uint64_t id = 1000; id < 1500; ++id)
                                               many.add({crdt::replica_id{id}, 1});
                                           return many;
                                       }()});
    for (int second = 0; second < 10; ++second) one.turn();
    CHECK(one.core.env.counters.compactions <= 1);
}

struct later_ledger {
    BOOST_HANA_DEFINE_STRUCT(later_ledger, (crdt::g_counter, visits));
    static constexpr std::string_view schema_name = "ledger";
    bool operator==(const later_ledger&) const = default;
};
bytes entry_of(detail::entry what, const bytes& body) {
    wire::writer w;
    detail::put(w, what, body);
    return w.take();
}

TEST_CASE("files of another layout or a newer program are refused, and stay as they are") {
    history past;
    CHECK_THROWS_WITH_AS(rig(past.files, {.replicas = 2, .shards = 1}, {0}),
                         doctest::Contains("shards = 1 and replicas = 1"), std::invalid_argument);
    CHECK_THROWS_AS(rig(past.files, {.replicas = 1, .shards = 2}, {0}), std::invalid_argument);

    detail::segment_header header{.layout = {1, 1, wire::type_id<ledger>()}};
    std::vector<bytes> blocks(1);
    wire::errc expected = wire::errc::unsupported_version;
    SUBCASE("a later format") { ++header.version; }
    SUBCASE("a later kind of entry") { blocks.push_back(entry_of(detail::entry{99}, {})); }
    SUBCASE("another state") {
        ++header.layout.state_type;
        expected = wire::errc::wrong_type;
    }
    SUBCASE("a later field") {
        later_ledger delta;
        delta.visits.increment(stranger);
        blocks.push_back(entry_of(
            detail::entry::change,
            parts_of(detail::change{
                0, {stranger, 9}, {}, "a", detail::content::state, wire::encode_nested(delta)})));
        expected = wire::errc::unknown_field;
    }
    blocks[0] = entry_of(detail::entry::header, parts_of(header));
    add_segment(past.files, 4, blocks);
    const std::uint64_t writes = past.files.writes;
    wire::errc found = wire::errc::none;
    try {
        rig(past.files, lazy, {0}).sync();
    } catch (const wire::decode_error& refusal) {
        found = refusal.code();
    }
    CHECK(found == expected);
    CHECK(past.files.writes == writes);
}

} // namespace log_test
