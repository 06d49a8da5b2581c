// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/detail/shared/footprint.hpp>
#include <crdt/entries.hpp>
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/g_set.hpp>
#include <crdt/lww_register.hpp>
#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>

namespace g_map_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace {

using counters = crdt::g_map<std::string, crdt::g_counter>;

const crdt::replica_id a{1}, b{2};

counters count(counters& m, crdt::replica_id self, const std::string& key, int amount) {
    return m.update(self, key, [&](crdt::g_counter& n, crdt::replica_id id) {
        return n.increment(id, amount);
    });
}

// A value that a newer build gave another field.
struct older {
    BOOST_HANA_DEFINE_STRUCT(older, (crdt::g_counter, hits));
    static constexpr std::string_view schema_name = "page";
    friend bool operator==(const older&, const older&) = default;
};
struct newer {
    BOOST_HANA_DEFINE_STRUCT(newer, (crdt::g_counter, hits), (crdt::g_counter, misses));
    static constexpr std::string_view schema_name = "page";
    friend bool operator==(const newer&, const newer&) = default;
};

} // namespace

TEST_CASE("a new map has no keys") {
    CHECK(counters{}.size() == 0);
    CHECK(counters{}.find("k") == nullptr);
}

TEST_CASE("an update makes the key and changes its value") {
    counters m;
    count(m, a, "k", 3);
    count(m, a, "k", 4);
    REQUIRE(m.find("k") != nullptr);
    CHECK(m.find("k")->slot(a) == 7);
    CHECK(m.size() == 1);
}

TEST_CASE("a delta has the one key and the value's own delta") {
    counters m;
    count(m, b, "k", 3);
    count(m, b, "other", 1);
    const auto delta = count(m, a, "k", 2);
    CHECK(delta.size() == 1);
    CHECK(delta.find("k")->slot(a) == 2);
    CHECK(delta.find("k")->slot(b) == 0);
}

TEST_CASE("values under one key are joined") {
    counters x, y;
    count(x, a, "k", 1);
    count(y, b, "k", 2);
    count(y, b, "l", 3);
    const auto both = crdt::join(x, y);
    CHECK(crdt::to_string(both.find("k")->value()) == "3");
    CHECK(both.size() == 2);
}

TEST_CASE("an update that throws changes nothing") {
    counters m;
    count(m, a, "k", 1);
    const auto before = m;
    CHECK_THROWS_AS(count(m, a, "k", -1), crdt::negative_amount);
    CHECK_THROWS_AS(count(m, a, "new", -1), crdt::negative_amount);
    CHECK(m == before);
}

TEST_CASE("update_in_place leaves the map that update leaves") {
    counters updated, in_place;
    for (int n = 0; n < 3000; ++n) {
        const std::string line =
            "a path that is no short string/" + std::to_string(n * n % 701) + " 200";
        const std::string_view key = std::string_view(line).substr(n % 2 == 0 ? 0 : 31);
        const std::string_view word = key.substr(0, key.size() - 4); // no NUL follows
        count(updated, a, std::string(word), n % 3);
        in_place.update_in_place(word, [n](auto& hits) { hits.increment(a, n % 3); });
        REQUIRE(in_place.size() == updated.size());
    }
    CHECK(wire::encode(in_place) == wire::encode(updated));
}

TEST_CASE("update_in_place reaches into nested maps, and keeps no bottom value at any level") {
    crdt::g_map<int, counters> days;
    const auto change = [&](int day, auto f) {
        days.update_in_place(day, [&](counters& pages) { pages.update_in_place("/", f); });
    };
    change(1, [](crdt::g_counter&) {});
    CHECK(days.empty());
    for (const int day : {1, 2, 1}) change(day, [](crdt::g_counter& n) { n.increment(a); });
    CHECK(days.find(1)->find("/")->value() == 2);

    change(1, [](crdt::g_counter& n) { n = {}; });
    CHECK(!days.contains(1));
    const auto reset_and_throw = [](crdt::g_counter& n) {
        n = {};
        n.increment(a, -1);
    };
    CHECK_THROWS_AS(change(2, reset_and_throw), crdt::negative_amount);
    CHECK(days.empty());
}

TEST_CASE("if update_in_place throws, a new key stays absent and a known one keeps its changes") {
    counters m;
    count(m, a, "known", 1);
    const auto count_and_throw = [](crdt::g_counter& n) {
        n.increment(a);
        n.increment(a, -1);
    };
    for (const char* key : {"known", "new"}) {
        const crdt::footprint<counters> earlier(m, a);
        CHECK_THROWS_AS(m.update_in_place(key, count_and_throw), crdt::negative_amount);
        CHECK(earlier.explains(m, {}) == !m.contains(key));
    }
    CHECK(m.size() == 1);
    CHECK(m.find("known")->value() == 2);
}

TEST_CASE("a footprint shows that a delta lacks an update in place") {
    counters m;
    for (const char* key : {"k", "k", "l"}) {
        const crdt::footprint<counters> earlier(m, a);
        m.update_in_place(key, [](crdt::g_counter& n) { n.increment(a); });
        CHECK(!earlier.explains(m, {}));
        const counters before = m;
        const crdt::footprint<counters> later(m, a);
        const counters delta = count(m, a, "other", 1);
        CHECK(later.explains(m, delta));
        CHECK(!earlier.explains(m, delta));
        CHECK(!earlier.explains(m, crdt::difference(m, before)));
    }
}

TEST_CASE("leq and difference find the keys of a map of any size") {
    counters all;
    for (int n = 0; n < 600; ++n)
        if (n % 7 != 6) count(all, a, std::to_string(n), 2);
    for (const int step : {7, 1, 250, 1000}) {
        counters some, beyond;
        for (int n = 0; n < 600; n += step) {
            count(some, a, std::to_string(n), 1);
            if (n % 7 == 6) count(beyond, a, std::to_string(n), 1);
        }
        CHECK(crdt::leq(some, all) == beyond.empty());
        CHECK(crdt::difference(some, all) == beyond);
    }
}

TEST_CASE("a lifted delta does what the value's delta does") {
    crdt::g_counter n;
    const auto change = n.increment(a, 5);
    counters m;
    m.merge(counters::lift("k", change));
    CHECK(*m.find("k") == n);
    CHECK(counters::lift("k", crdt::g_counter{}) == counters{});
}

TEST_CASE("the delta of many updates is that of one after the other, and changes nothing") {
    std::uint64_t bits = 1;
    const auto below = [&](std::uint64_t n) {
        bits = bits * 6364136223846793005U + 1442695040888963407U;
        return (bits >> 33U) % n;
    };
    for (const std::uint64_t keys : {3U, 40U, 900U}) {
        counters m;
        for (std::uint64_t i = 0; i < keys; ++i) count(m, b, std::to_string(below(keys)), 2);
        const counters before = m;
        for (const std::uint64_t size : {0U, 1U, 20U, 500U}) {
            CAPTURE(keys);
            CAPTURE(size);
            // In no order, with keys that come again and amounts of nothing.
            std::vector<std::pair<std::string, int>> items;
            for (std::uint64_t i = 0; i < size; ++i)
                items.emplace_back(std::to_string(below(2 * keys)), static_cast<int>(below(4)));
            const auto delta = m.delta_of(
                items, [](crdt::g_counter& n, int amount) { return n.increment(a, amount); });
            CHECK(m == before);
            counters expected, updated = m;
            for (const auto& [key, amount] : items)
                crdt::merge(expected, count(updated, a, key, amount));
            CHECK(delta == expected);
            CHECK(wire::encode(crdt::join(m, delta)) == wire::encode(updated));
        }
    }
}

TEST_CASE("keys with equal values are different entries") {
    counters m;
    count(m, a, "k", 1);
    count(m, a, "l", 1);
    std::vector<crdt::entry_id> ids;
    crdt::for_each_entry(m, [&](crdt::entry_id id, const auto&) { ids.push_back(id); });
    CHECK(crdt::id_set(ids).size() == 2);
}

TEST_CASE("the greatest stamp of a map is the greatest of its values") {
    using names = crdt::g_map<int, crdt::lww_register<std::string>>;
    names m;
    for (const crdt::stamp_t stamp : {3U, 9U, 5U})
        m.update(a, static_cast<int>(stamp),
                 [&](auto& r, crdt::replica_id id) { return r.assign(id, stamp, "v"); });
    CHECK(crdt::max_stamp(m) == 9);
}

// Two short lists of dots are one bitmap together, which can be longer than both.
TEST_CASE("the parts of a split keep to the limit where joined pieces grow") {
    using sets = crdt::g_map<std::string, crdt::or_set<std::string>>;
    for (std::size_t length = 1; length <= 8; ++length) {
        sets all;
        for (int each = 0; each < 34; ++each)
            all.update(crdt::replica_id{1}, "k", [&](auto& set, auto self) {
                return set.add(self, std::string(length, static_cast<char>('0' + each)));
            });
        // A gap: what lies behind it begins a piece.
        all.update(crdt::replica_id{1}, "k", [&](auto& set, auto self) {
            return set.remove(self, std::string(length, static_cast<char>('0' + 17)));
        });
        for (std::size_t most = 100; most <= 400; ++most) {
            sets joined;
            std::size_t longest = 0;
            crdt::split(all, most, [&](const sets& part) {
                longest = std::max(longest, wire::encode_nested(part).size());
                joined.merge(part);
            });
            CHECK(longest <= most);
            CHECK(joined == all);
        }
    }
}

// As wire/codec.hpp has it for a field that holds only fields this build does not know.
TEST_CASE("a value of which only unknown fields are told is passed over") {
    const std::string keys = "klmn";
    for (unsigned hit = 0; hit < 16; ++hit) { // which of the keys have what both builds know
        crdt::g_map<std::string, newer> sent;
        crdt::g_map<std::string, older> known;
        for (unsigned each = 0; each < keys.size(); ++each) {
            const std::string key(1, keys[each]);
            const bool both = (hit >> each & 1U) != 0;
            sent.update(a, key, [&](newer& page, crdt::replica_id self) {
                newer delta;
                if (both) delta.hits = page.hits.increment(self);
                delta.misses = page.misses.increment(self);
                return delta;
            });
            if (!both) continue;
            known.update(a, key, [](older& page, crdt::replica_id self) {
                return older{page.hits.increment(self)};
            });
        }
        wire::error why;
        std::size_t skipped = 0;
        const auto read = wire::try_decode_skipping<crdt::g_map<std::string, older>>(
            wire::encode(sent), {}, why, skipped);
        REQUIRE(read.has_value());
        CHECK(skipped == keys.size());
        CHECK(*read == known);
        CHECK(wire::encode(*read) == wire::encode(known));
    }
}

TEST_CASE("a set of ids has those that it was made of, and no others") {
    for (const std::uint64_t count : {0U, 5U, 16U, 1000U})
        for (const bool close : {false, true}) {
            std::vector<crdt::entry_id> ids;
            const auto id = [&](std::uint64_t n) { return close ? n * 2 : wire::mix(n, 3); };
            for (std::uint64_t n = 0; n < count; ++n) ids.push_back(id(n));
            const crdt::id_set made(ids);
            CHECK(made.size() == count);
            for (std::uint64_t n = 0; n < 3000; ++n) REQUIRE(made.contains(id(n)) == (n < count));
        }
}

TEST_CASE("for numbers as keys nobody can find others of the same entry id") {
    // wire::mix can be undone, so for each outer key an inner one could be found.
    const auto unmixed = [](std::uint64_t x) {
        x = (x ^ x >> 31 ^ x >> 62) * 0x319642b2d24d8ec3U;
        x = (x ^ x >> 27 ^ x >> 54) * 0x96de1b173f119089U;
        return x ^ x >> 30 ^ x >> 60;
    };
    crdt::g_map<std::uint64_t, crdt::g_set<std::uint64_t>> chosen;
    for (std::uint64_t key = 0; key < 100; ++key) {
        const std::uint64_t inner = unmixed(77) - unmixed(wire::mix(wire::mix(0, key), 0));
        REQUIRE(wire::mix(wire::mix(0, key), inner) == 77);
        chosen.update(a, key, [&](auto& set, auto self) { return set.add(self, inner); });
    }
    std::set<crdt::entry_id> ids;
    crdt::for_each_entry(chosen, [&](crdt::entry_id id, const auto&) { ids.insert(id); });
    CHECK(ids.size() == 100);
}

} // namespace g_map_test
