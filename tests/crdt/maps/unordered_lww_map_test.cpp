// SPDX-License-Identifier: Apache-2.0
// The model is lww_map<string, string>.
// Has generated cases.
#include "../../cases.hpp"

#include <crdt/json.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/merge_reporting.hpp>
#include <crdt/unordered_lww_map.hpp>
#include <doctest/doctest.h>
#include <testing/laws.hpp>
#include <wire/detail/shared/schema_hash.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

namespace unordered_lww_map_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using joinery::testing::rng;
using map = crdt::unordered_lww_map;
using model = crdt::lww_map<std::string, std::string>;
using bytes = std::vector<std::byte>;

static_assert(wire::schema_hash<map> == wire::schema_hash<model>);
static_assert(std::ranges::forward_range<map>);

namespace {

constexpr std::array colliding{"19231781", "10467912", "518165"};

std::string text(std::uint64_t number) {
    if (number < colliding.size()) return colliding.at(number);
    if (number == colliding.size()) return "";
    return std::string(number % 3 == 0 ? number * 7 % 270 : 0, '\xff') + std::to_string(number);
}

template <class Map>
Map random_writes(Map& to, rng& random, std::uint64_t keys) {
    Map delta;
    for (auto n = random.below(keys); n != 0; --n) {
        const crdt::replica_id self{random.below(2) * 257 + 255};
        const crdt::stamp_t stamp = random.chance(1, 50) ? ~0ULL : random.below(4) << 20U;
        const std::string key = text(random.below(keys)), value = text(random.below(80));
        delta.merge(random.chance(1, 4) ? to.erase(self, stamp, key)
                                        : to.put(self, stamp, key, value));
    }
    return delta;
}

/// All that callers see of a random history; visits in no order are summed.
template <class Map>
bytes transcript(std::uint64_t seed, std::uint64_t keys, std::size_t rounds) {
    wire::writer w;
    const auto note = [&](const auto&... each) { (wire::put(w, each), ...); };
    rng random(seed);
    std::array<Map, 2> sides;
    for (std::size_t round = 0; round < rounds; ++round) {
        Map &mine = sides.at(round % 2), &theirs = sides.at(1 - round % 2);
        Map delta = random_writes(theirs, random, keys);
        for (Map* each : {&delta, &mine})
            if (random.chance(1, 2))
                REQUIRE(wire::decode_nested(wire::encode_nested(*each), *each));

        std::uint64_t sum = 0;
        std::vector<crdt::entry_id> ids;
        const auto visit = [&](crdt::entry_id id, const auto&... versions) {
            if (id % 3 == 0) ids.push_back(id);
            ((id = wire::mix(id, versions.lo ^ versions.hi)), ...);
            sum += id;
        };
        crdt::for_each_entry(mine, visit, seed);
        crdt::touched(mine, delta, visit, seed);
        crdt::changes(mine, delta, visit, seed);
        crdt::overruling overruled;
        overruled.add(mine, delta);
        note(sum, crdt::fragment(mine, crdt::id_set(ids), seed), overruled.drops);
        note(delta.leq(mine), mine == theirs, delta.difference(mine));
        note(delta.renamed(mine, {255}, {9}));
        crdt::split(delta, random.below(600), note);

        Map copy = mine;
        crdt::merge_reporting(copy, delta, note);
        crdt::report found;
        note(mine.merge(delta, &found));
        if (random.chance(1, 3)) mine.rewind_stamps(16);
        note(wire::encode(mine), mine.size(), mine.max_stamp(), found.conflicting_stamps.size());
        note(mine.entries(), std::map<std::string, std::string>(mine.begin(), mine.end()));
        for (std::uint64_t i = 0; i < 10; ++i) {
            const std::string key = text(i);
            note(delta.contains(key), delta.stamp(key), delta.writer(key));
            if (const auto value = mine.find(key)) note(std::string(*value));
        }
    }
    return w.take();
}

} // namespace

TEST_CASE("an unordered_lww_map behaves as an lww_map, also where hashes collide") {
    using table = crdt::detail::write_table;
    for (const char* key : colliding)
        REQUIRE(table::short_hash(key) == table::short_hash(colliding[0]));
    for (std::uint64_t seed = 1; seed <= 20 + joinery_test::share_of(500U); ++seed) {
        const std::uint64_t keys = seed % 10 == 0 ? 600 : 2 + seed % 10 * 2;
        REQUIRE_MESSAGE((transcript<map>(seed, keys, 6) == transcript<model>(seed, keys, 6)), seed);
    }
}

TEST_CASE("an unordered_lww_map accepts the same damaged bytes as an lww_map") {
    model all;
    all.put({1}, 300, "a", "x");
    all.erase({2}, 1, "b");
    all.put({1}, 0, "c", "");
    const bytes whole = wire::encode_nested(all);
    const auto outcome = [](auto into, const bytes& from, bool sorts) {
        wire::reader r(from);
        if (sorts) r.sort();
        wire::get(r, into);
        return r.ok() ? wire::encode_nested(into) : bytes();
    };
    for (std::size_t at = 0; at < whole.size(); ++at)
        for (const int value : {0, 1, 2, int{'b'}, int{'d'}, 0x80, -1})
            for (const bool sorts : {false, true}) {
                bytes damaged = whole;
                damaged[at] = static_cast<std::byte>(value);
                if (value < 0) damaged.resize(at);
                REQUIRE(outcome(map(), damaged, sorts) == outcome(model(), damaged, sorts));
            }
}

TEST_CASE("the pieces of an unordered_lww_map cover it while it grows or is reordered") {
    constexpr std::size_t keys = 5000;
    map first;
    model expected;
    for (std::size_t i = 0; i < keys; ++i) {
        first.put({1}, 1, text(i), "old");
        expected.put({1}, 1, text(i), "old");
    }
    REQUIRE((wire::encode(first) == wire::encode(expected)));
    for (const bool reorders : {false, true}) {
        map state = first, joined;
        std::size_t pieces = 0;
        for (crdt::detail::piece_cursor at; !at.done(); ++pieces) {
            const map piece = crdt::detail::next_piece(state, at, 100);
            CHECK((reorders || piece.size() <= 100));
            joined.merge(piece);
            state.put({1}, 2, text(pieces * 131), "new");
            if (reorders && pieces == 9)
                REQUIRE(wire::decode_nested(wire::encode_nested(state), state));
        }
        CHECK(first.leq(joined));
        CHECK(joined.leq(state));
    }
}

TEST_CASE("a hash trie finds hashes that share their leading or trailing bits") {
    for (const std::uint32_t step : {1U, 1U << 12U}) {
        crdt::detail::hash_trie all;
        for (std::uint32_t i = 1; i < 3200; ++i) REQUIRE(all.insert(i * step, i));
        CHECK(!all.insert(step, 7));
        for (std::uint32_t i = 0; i < 3200; ++i) REQUIRE(all.find(i * step) == i);
    }
}

TEST_CASE("an unordered_lww_map overwrites in place, and frees a value that has shrunk") {
    map all;
    const auto place_after = [&](std::size_t size) -> const void* {
        all.put({1}, all.max_stamp() + 1, "k", std::string(size, 'v'));
        return all.begin()->first.data();
    };
    const void *const small = place_after(1), *const large = place_after(1000);
    CHECK(large != small);
    CHECK(place_after(900) == large);
    CHECK(place_after(2) == small);
}

TEST_CASE("a received cursor of another unordered_lww_map does not make it copy all its keys") {
    map all, other;
    for (int n = 0; n < 100; ++n) {
        all.put({1}, 1, std::to_string(n), "v");
        other.put({1}, 1, std::to_string(-n), "v");
    }
    crdt::detail::piece_cursor foreign, received;
    crdt::detail::next_piece(other, foreign, 10);
    REQUIRE(wire::decode_nested(wire::encode_nested(foreign), received));
    CHECK(crdt::detail::next_piece(all, received, 10).size() <= 10);
    CHECK(received.done());
}

TEST_CASE("the JSON of an unordered_lww_map is sorted") {
    CHECK(crdt::to_json(crdt::from_json<map>(R"({"b":"1","a":"2"})")) == R"({"a":"2","b":"1"})");
}

} // namespace unordered_lww_map_test
