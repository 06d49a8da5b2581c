// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/expiring_map.hpp>
#include <crdt/json.hpp>
#include <crdt/print.hpp>
#include <testing/entry_laws.hpp>
#include <wire/detail/shared/schema_hash.hpp>

#include "../support/expiring_steps.hpp"

namespace expiring_map_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
namespace testing = joinery::testing;

namespace {

using map = crdt::expiring_map<std::string, int, 1000>;
const crdt::replica_id a{1};
const crdt::replica_id b{2};

constexpr crdt::stamp_t at(std::uint64_t ms) { return ms << 16U; }

// A key that counts how often it is looked at.
struct counted {
    static inline std::uint64_t looks = 0;
    std::uint32_t n = 0;

    friend bool operator==(const counted& x, const counted& y) { return (x <=> y) == 0; }
    friend std::strong_ordering operator<=>(const counted& x, const counted& y) {
        ++looks;
        return x.n <=> y.n;
    }
    template <class Archive>
    void serialize(Archive& archive) {
        ++looks;
        archive(n);
    }
};

// Why the bytes of a horizon and one write to "k" are refused.
wire::errc refusal(std::uint64_t horizon, crdt::stamp_t stamp, std::optional<int> value,
                   std::uint64_t early_ms) {
    wire::writer w;
    const auto empty = wire::encode(map{});
    w.raw(std::span(empty).first(7));
    w.varint(horizon);
    w.varint(1);
    wire::put(w, std::string("k"));
    crdt::lww_register<std::optional<int>>().assign(a, stamp, value).write(w);
    w.varint(early_ms);
    wire::error why;
    return wire::try_decode<map>(w.bytes(), {}, why) ? wire::errc::none : why.code;
}

} // namespace

TEST_CASE("100,000 expired sessions leave at most 100 bytes") {
    crdt::expiring_map<std::string, std::uint64_t, 60'000> sessions;
    std::uint64_t now_ms = 1'800'000'000'000;
    for (std::uint64_t n = 0; n < 100'000; ++n) {
        const std::string key = "session-" + std::to_string(n);
        sessions.put(a, at(++now_ms), key, n);
        if (n % 2 == 0) sessions.erase(a, at(now_ms) + 1, key);
    }
    CHECK(sessions.size() == 50'000);
    sessions.expire(a, now_ms + 60'001);
    CHECK(sessions.empty());
    CHECK(wire::encode(sessions).size() <= 100);
}

TEST_CASE("a write is kept while it is stamped at or after the horizon minus the lifetime") {
    map x;
    x.put(a, at(5000) - 1, "before", 1);
    x.put(a, at(5000), "first", 2);
    x.erase(a, at(5000) + 0xffff, "last");
    CHECK(x.expires_at("first") == 6001);
    x.expire(a, 6000);
    CHECK(x.entries() == std::vector<std::pair<std::string, int>>{{"first", 2}});
    CHECK(x.stamp("before") == 0);
    CHECK(x.stamp("last") == at(5000) + 0xffff);
    CHECK(x.writer("last") == a);
    CHECK(x.expires_at("last") == 0);
    const map delta = x.expire(b, 6001);
    CHECK(x == delta);
    CHECK(x.horizon() == 6001);
    CHECK(x.expire(a, 6001) == map{});
    CHECK(x.expire(a, 10) == map{});
}

TEST_CASE("a stale replica brings back neither an expired value nor an erased one") {
    map x;
    x.put(a, at(100), "expired", 1);
    x.put(a, at(100), "erased", 2);
    map stale = x;
    x.erase(a, at(200), "erased");
    x.expire(a, 1201); // the tombstone goes too
    CHECK(x.stamp("erased") == 0);
    CHECK_FALSE(x.merge(stale));
    CHECK_FALSE(x.merge(stale.put(b, at(200), "late", 3)));
    CHECK(x.empty());
    CHECK(stale.merge(x));
    CHECK(stale == x);
}

TEST_CASE("an earlier end hides a write, which still wins over an older one") {
    map x;
    const map older = x.put(a, at(100), "k", 1);
    x.put(a, at(200), "k", 2, 300);
    CHECK(x.expires_at("k") == 300);
    CHECK(x.contains("k", 299));
    CHECK_FALSE(x.contains("k", 300));
    x.expire(a, 299);
    CHECK(x.size() == 1);
    x.expire(a, 300);
    CHECK(x.empty());
    CHECK(x.begin() == x.end());
    CHECK(x.stamp("k") == at(200));
    CHECK_FALSE(x.merge(older));
    CHECK_FALSE(x.contains("k"));
    CHECK(map().put(a, at(5), "k", 1, 1006) == map().put(a, at(5), "k", 1));
    CHECK(map().put(a, at(5), "k", 1, 9999) == map().put(a, at(5), "k", 1));
}

TEST_CASE("one stamp with two ends is reported, and the earlier end wins everywhere") {
    const map early = map().put(a, at(5), "k", 1, 10);
    map late = map().put(a, at(5), "k", 1, 20);
    crdt::report found;
    CHECK_FALSE(late.merge(map(late), &found));
    CHECK(found.empty());
    CHECK(late.merge(early, &found));
    CHECK(found.conflicting_stamps == std::vector{at(5)});
    CHECK(late == early);
}

TEST_CASE("the horizon counts as a stamp, and a stamp is not taken for a horizon") {
    map x;
    x.put(a, at(4500) + 7, "k", 1);
    CHECK(crdt::max_stamp(x) == at(4500) + 7);
    CHECK(crdt::max_stamp(x.expire(a, 5000)) == at(5000));
    CHECK(crdt::max_stamp(x) == at(5000));
    const map before = x;
    CHECK_THROWS_AS(x.expire(a, at(1'800'000'000'000)), std::out_of_range);
    CHECK(x == before);
    x.put(a, ~crdt::stamp_t{0}, "last", 2);
    x.expire(a, (std::uint64_t{1} << 48U) - 1);
    CHECK(x.size() == 1);
    CHECK(wire::decode<map>(wire::encode(x)) == x);
}

TEST_CASE("maps of two lifetimes are two types on the wire") {
    using longer = crdt::expiring_map<std::string, int, 1000 + (std::uint64_t{1} << 32U)>;
    CHECK(map::schema_name == "expiring_map/1000");
    CHECK(wire::schema_hash<map> != wire::schema_hash<longer>);
    CHECK_THROWS_AS(wire::decode<longer>(wire::encode(map{})), wire::decode_error);
}

TEST_CASE("bytes that no expiring_map has are refused") {
    CHECK(refusal(6000, at(5000), 1, 6001) == wire::errc::none);
    CHECK(refusal(6001, at(5000), 1, 0) == wire::errc::non_canonical);
    CHECK(refusal(6000, at(5000), 1, 6002) == wire::errc::bad_value);
    CHECK(refusal(6000, at(5000), std::nullopt, 1) == wire::errc::non_canonical);
    CHECK(refusal(std::uint64_t{1} << 48U, ~crdt::stamp_t{0}, 1, 0) == wire::errc::bad_value);
}

TEST_CASE("an expiring_map is printed, and written and read as JSON, by its visible values") {
    map x;
    x.put(a, at(5), "hidden", 1, 6);
    x.put(a, at(5), "shown", 2);
    x.erase(a, at(5), "erased");
    x.expire(a, 6);
    CHECK(crdt::printed(x) == R"({"shown": 2})");
    CHECK(crdt::to_json(x) == R"({"shown":2})");
    CHECK(crdt::from_json<map>(crdt::to_json(x), at(70)).expires_at("shown") == 1071);
    CHECK(x.lower_bound("a")->first == "shown");
    static_assert(std::ranges::forward_range<const map>);
}

TEST_CASE("size, iteration and reads at a later time agree after any history") {
    using small = crdt::expiring_map<std::string, int, 3>;
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
        CAPTURE(seed);
        testing::rng random(seed);
        const testing::random_history<small> history(testing::random_step<small>{}, random);
        for (const small& state : history.replicas) {
            REQUIRE(state.size() == state.entries().size());
            const std::uint64_t later_ms = state.horizon() + random.below(6);
            small later = state;
            later.expire(a, later_ms);
            std::size_t ending = 0;
            state.for_each_ending(later_ms, [&](const std::string&) { ++ending; });
            REQUIRE(later.size() == later.entries().size());
            REQUIRE(later.size() + ending == state.size());
            state.for_each_written([&](const std::string& key) {
                REQUIRE(state.contains(key, later_ms) == later.contains(key));
            });
        }
    }
}

TEST_CASE("an index follows the extended deltas of an expiring_map, and knows when it cannot") {
    using small = crdt::expiring_map<std::string, int, 3>;
    using laws = testing::entry_laws<small>;
    testing::rng random(1);
    small state;
    auto index = laws::live(state);
    const auto set = [&](crdt::entry_id id, const wire::digest& version) {
        index.erase(id);
        if (!version.zero()) index.emplace(id, version);
    };
    for (int update = 0; update < 1000; ++update) {
        small delta;
        for (auto left = 1 + random.below(4); left > 0; --left)
            crdt::extend(delta, testing::random_step<small>{}(state, a, random));
        REQUIRE(crdt::cancelled(state, delta, set));
        crdt::touched(state, delta, set);
        REQUIRE(index == laws::live(state));
    }
    const small first = state.expire(a, state.horizon() + 2);
    small second = state.expire(a, state.horizon() + 2);
    CHECK_FALSE(crdt::cancelled(state, wire::decode<small>(wire::encode(first)), set));
    second.merge(first);
    CHECK_FALSE(crdt::cancelled(state, second, set));
}

TEST_CASE("expire costs what expires, here and for a replica that hears of it") {
    using numbers = crdt::expiring_map<counted, int, 100'000>;
    numbers x;
    for (std::uint32_t n = 0; n < 10'000; ++n) x.put(a, at(n), {n * 7919 % 10'000}, 1);
    numbers y = x;
    std::size_t told = 0;
    const auto count = [&](crdt::entry_id, const auto&...) { ++told; };
    counted::looks = 0;
    const numbers delta = x.expire(a, 100'005);
    CHECK(crdt::cancelled(x, delta, count));
    crdt::touched(x, delta, count);
    crdt::changes(y, delta, count);
    CHECK(crdt::difference(delta, y) == delta);
    y.merge(delta);
    CHECK(crdt::max_stamp(y) == at(100'005));
    CHECK(y.size() == 9995);
    CHECK(told == 2 * (5 + 1));
    CHECK(counted::looks < 1000);
}

TEST_CASE("a large map expires the same, whether it was written, decoded or merged") {
    map written, half;
    for (std::uint64_t n = 0; n < 2200; ++n) {
        const std::uint64_t ms = n * 37 % 500; // stamps repeat, and are not in the order of keys
        const map delta =
            written.put(a, at(ms), std::to_string(n), 1, n % 3 == 0 ? ms + 900 : 9999);
        if (n % 4 == 0) half.merge(delta);
        if (n % 4 == 1) half.put({0}, 0, std::to_string(n), 0);
    }
    map into_empty;
    CHECK(into_empty.merge(written));
    CHECK(half.merge(written));
    std::vector all{wire::decode<map>(wire::encode(written)), into_empty, half};
    for (const std::uint64_t now_ms : {950U, 1200U, 1501U}) {
        written.expire(a, now_ms);
        for (map& each : all) {
            each.expire(a, now_ms);
            CHECK(each.size() == written.entries().size());
            CHECK(crdt::max_stamp(each) == at(now_ms));
            CHECK(wire::encode(each) == wire::encode(written));
        }
    }
    CHECK(written.empty());
}

TEST_CASE("reading replaces all that a map had") {
    map x, other;
    x.put(a, at(5000), "old", 1, 5500);
    x.expire(a, 5100);
    other.put(a, at(7), "new", 2);
    const auto bytes = wire::encode_nested(other);
    wire::reader r(bytes);
    x.read(r);
    CHECK(x == other);
    CHECK(crdt::max_stamp(x) == at(7));
    CHECK_FALSE(x.was_expire_called());
    x.expire(a, 6000);
    CHECK(x.empty());
}

} // namespace expiring_map_test
