// SPDX-License-Identifier: Apache-2.0
// A large or_map is loaded and merged in one pass. Both must give what dot after dot gives.
#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/entries.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <testing/random_history.hpp>

namespace or_map_bulk_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using joinery::testing::rng;

namespace {

using set = crdt::or_set<std::string>;
using cell = crdt::mv_register<std::string>;
using sets = crdt::or_map<std::string, set>;
using cells = crdt::or_map<std::string, cell>;

set write(set& into, crdt::replica_id self, const std::string& value) {
    return into.add(self, value);
}
cell write(cell& into, crdt::replica_id self, const std::string& value) {
    return into.assign(self, value);
}

template <class Map>
void change(Map& map, crdt::replica_id self, rng& random, std::uint64_t keys, std::uint64_t times) {
    for (std::uint64_t i = 0; i < times; ++i) {
        const std::string key = "key " + std::to_string(random.below(keys));
        const std::string value = std::to_string(random.below(8));
        if (random.chance(1, 10))
            map.erase(self, key);
        else
            map.update(self, key, [&](auto& its, auto id) { return write(its, id, value); });
    }
}

/// The join by parts that are too small for any bulk operation.
template <class Map>
Map join_in_parts(Map into, const Map& from, crdt::report& found) {
    crdt::split(from, 300, [&](const Map& part) {
        REQUIRE(part.size() < 64);
        into.merge(part, &found);
    });
    return into;
}

/// Returns how many dots were reported as spent twice.
template <class Map>
std::size_t check_merge(const Map& mine, const Map& theirs) {
    crdt::report expected, found;
    const Map joined = join_in_parts(mine, theirs, expected);
    Map merged = mine;
    CHECK(merged.merge(theirs, &found) == (joined != mine));
    CHECK(wire::encode(merged) == wire::encode(joined));
    CHECK(found.double_spent == expected.double_spent);
    return found.double_spent.size();
}

// A key that counts how often it is compared.
struct counted_key {
    static inline std::size_t comparisons = 0;

    std::uint64_t value = 0;

    void write(wire::writer& w) const { w.varint(value); }
    void read(wire::reader& r) { value = r.varint(); }
    friend bool operator==(const counted_key&, const counted_key&) = default;
    friend std::strong_ordering operator<=>(const counted_key& a, const counted_key& b) {
        ++comparisons;
        return a.value <=> b.value;
    }
};

// A key whose namespace has functions with the names of the library's helpers.
struct versioned {
    int key = 0;
    int version = 0;

    void serialize(auto& archive) { archive(key, version); }
    friend auto operator<=>(const versioned&, const versioned&) = default;
};
[[maybe_unused]] bool key_less(const versioned& a, const versioned& b) { return a.key < b.key; }
[[maybe_unused]] bool key_equal(const versioned& a, const versioned& b) { return a.key == b.key; }
template <class K>
void prefetch_key(const K&) {}

} // namespace

TEST_CASE("a program's own functions do not replace the order of its keys") {
    crdt::or_map<versioned, cell> map;
    crdt::or_set<versioned> elements;
    for (int version = 40; version > 0; --version) {
        map.update({1}, {1, version}, [](cell& its, auto id) { return its.assign(id, ""); });
        elements.add({1}, {1, version});
    }
    CHECK(wire::decode<decltype(map)>(wire::encode(map)).size() == 40);
    CHECK(std::is_sorted(elements.begin(), elements.end()));
}

TEST_CASE_TEMPLATE("nearly equal maps merge as their parts do", Map, sets, cells) {
    std::size_t spent_twice = 0;
    for (std::uint64_t seed = 0; seed < 12; ++seed) {
        INFO("seed ", seed);
        rng random(seed);
        const std::uint64_t keys = seed % 2 == 0 ? 150 : 400;
        Map left;
        for (const std::uint64_t writer : {1U, 2U, 3U}) change(left, {writer}, random, keys, 300);
        Map right = left;
        check_merge(left, right);
        // For every third seed both sides write under one id.
        change(left, {1}, random, keys + 10, seed + 1);
        change(right, {seed % 3 == 0 ? 1U : 4U}, random, keys + 10, seed + 1);
        spent_twice += check_merge(left, right) + check_merge(right, left);
    }
    CHECK(spent_twice > 0);
}

TEST_CASE_TEMPLATE("a loaded map behaves as the one that was saved", Map, sets, cells) {
    for (const std::uint64_t keys : {1U, 2U, 17U, 300U, 1500U}) {
        INFO("seed ", keys);
        rng random(keys);
        Map saved;
        for (const std::uint64_t writer : {3U, 1U}) change(saved, {writer}, random, keys, 2 * keys);
        Map loaded = wire::decode<Map>(wire::encode(saved));
        CHECK(loaded == saved);
        for (const auto& [key, value] : saved) CHECK(loaded.contains(key));
        rng same = random;
        change(saved, {2}, random, 2 * keys, 3 * keys);
        change(loaded, {2}, same, 2 * keys, 3 * keys);
        CHECK(wire::encode(loaded) == wire::encode(saved));
    }
}

TEST_CASE("a load compares no key for each of its dots") {
    crdt::or_map<counted_key, set> saved;
    for (int i = 0; i < 1000; ++i)
        saved.update({1}, counted_key{i % 2 == 0 ? 7U : 9U},
                     [&](set& its, auto id) { return its.add(id, std::to_string(i)); });
    const auto bytes = wire::encode(saved);
    counted_key::comparisons = 0;
    const auto loaded = wire::decode<decltype(saved)>(bytes);
    CHECK(counted_key::comparisons < 10);
    CHECK(loaded == saved);
}

TEST_CASE("a table of keys in another order than the map's is loaded too") {
    cells saved;
    for (const char* key : {"a", "b", "c"})
        saved.update({1}, key, [](cell& its, auto id) { return its.assign(id, "0"); });
    auto bytes = wire::encode_nested(saved);
    for (std::byte& each : bytes)
        if (each == std::byte{'a'}) each = std::byte{'z'};
    wire::reader r(bytes);
    r.sort();
    cells loaded;
    wire::get(r, loaded);
    REQUIRE(r.ok());
    CHECK(loaded.keys() == std::vector<std::string>{"b", "c", "z"});
    CHECK(loaded.contains("z"));
}

} // namespace or_map_bulk_test
