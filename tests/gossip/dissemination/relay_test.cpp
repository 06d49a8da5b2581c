// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <containers/intervals.hpp>
#include <gossip/detail/dissemination/relay.hpp>
#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "../support/seeds.hpp"

namespace relay_test {

namespace {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using gossip::detail::item_key;
using gossip::detail::relay;
using joinery::containers::intervals;

std::vector<std::byte> bytes_of(std::size_t n) { return std::vector<std::byte>(n, std::byte{7}); }

} // namespace

TEST_CASE("a relay with room for few origins forgets who was silent longest, and its bytes") {
    relay items(1 << 20, 4);
    for (std::uint64_t sequence = 1; sequence <= 3; ++sequence)
        for (std::uint64_t origin = 1; origin <= 4; ++origin)
            items.add({{origin}, sequence}, bytes_of(10 * origin));
    const std::size_t before = items.bytes();
    items.add({{2}, 4}, bytes_of(1)); // so that 1 is the oldest
    items.add({{5}, 1}, bytes_of(1));
    CHECK(!items.received({{1}, 1}));
    CHECK(items.find({{1}, 3}) == nullptr);
    CHECK(items.received({{2}, 1}));
    CHECK(items.received({{5}, 1}));
    // Three items of 10 bytes have gone, two of one have come, and each item costs the same.
    const std::size_t cost = (before - 3 * 100) / 12;
    CHECK(items.bytes() == before - 30 - 3 * cost + 2 + 2 * cost);
    // What is left goes in order of arrival, without what was forgotten.
    relay few(3 * (cost + 100), 4);
    for (std::uint64_t each = 1; each <= 20; ++each) {
        few.add({{1 + each % 7}, each}, bytes_of(100));
        CHECK(few.bytes() <= 3 * (cost + 100));
        CHECK(few.find({{1 + each % 7}, each}) != nullptr);
    }
}

TEST_CASE("numbers with gaps, of however many origins, take little memory") {
    constexpr std::uint64_t origins = 2000, each = 200;
    relay items(1000, origins);
    for (std::uint64_t sequence = 2; sequence <= 2 * each; sequence += 2)
        for (std::uint64_t origin = 1; origin <= origins; ++origin)
            items.add({{origin}, sequence}, bytes_of(1));
    const auto gaps_of = [&](std::uint64_t origin) {
        std::size_t gaps = 0;
        items.for_each_missing({{origin}, 1, 2 * each}, [&](std::uint64_t) { return ++gaps > 0; });
        return gaps;
    };
    std::size_t all = 0;
    for (std::uint64_t origin = 1; origin <= origins; ++origin) {
        all += gaps_of(origin);
        for (std::uint64_t sequence = 2; sequence <= 2 * each; sequence += 2)
            REQUIRE(items.received({{origin}, sequence}));
    }
    CHECK(all < 70'000);
    CHECK(gaps_of(7) >= 15); // the latest are remembered
    // A few origins alone may have many.
    relay few(1000, origins);
    for (std::uint64_t sequence = 2; sequence <= 2000; sequence += 2)
        few.add({{1}, sequence}, bytes_of(1));
    std::size_t gaps = 0;
    few.for_each_missing({{1}, 1, 2000}, [&](std::uint64_t) { return ++gaps > 0; });
    CHECK(gaps == 1000);
}

TEST_CASE("a relay that has more origins than room for adverts tells of each in turn") {
    constexpr std::uint64_t origins = 50;
    constexpr std::size_t most = 8;
    relay items(1 << 20, 100);
    for (std::uint64_t origin = 1; origin <= origins; ++origin)
        items.add({{origin}, 1}, bytes_of(1));
    std::map<std::uint64_t, int> told;
    for (int round = 0; round < 13; ++round) {
        const auto ranges = items.adverts(most);
        CHECK(ranges.size() == most);
        for (const auto& each : ranges) ++told[each.origin.value];
    }
    CHECK(told.size() == origins); // half of each are the latest, (50 - 4) / 4 rounds the others
    CHECK(told[origins] == 13);
}

TEST_CASE("closing the lowest gaps loses no number and adds none above them") {
    for (const std::uint64_t seed : gossip_test::seeds(20)) {
        INFO("seed " << seed);
        gossip::random random(seed);
        intervals some;
        std::set<std::uint64_t> model;
        for (int i = 0; i < 300; ++i) {
            const auto n = random.below(600);
            some.insert(n);
            model.insert(n);
        }
        const std::size_t most = 1 + random.below(40);
        REQUIRE(some.size() > most);
        some.coarsen(most);
        CHECK(some.size() == most);
        const auto closed_to = some.spans().begin()->second;
        for (std::uint64_t n = 0; n < 600; ++n) {
            if (model.contains(n)) REQUIRE(some.contains(n));
            if (some.contains(n) && !model.contains(n)) REQUIRE(n < closed_to);
        }
    }
}

TEST_CASE("a relay holds the latest items whole, and knows what it has ever received") {
    constexpr std::size_t cap = 3000;
    for (const std::uint64_t seed : gossip_test::seeds(20)) {
        INFO("seed " << seed);
        gossip::random random(seed);
        relay items(cap, 100);
        std::map<item_key, std::size_t> sizes; // of those that are held
        std::vector<item_key> order;
        std::set<item_key> received;
        std::size_t dropped = 0;
        for (int step = 0; step < 400; ++step) {
            const item_key key{{1 + random.below(3)}, 1 + random.below(200)};
            if (random.chance(1, 20)) {
                items.note(key);
                received.insert(key);
                continue;
            }
            const std::size_t size = 1 + random.below(200);
            const std::size_t gone = items.add(key, bytes_of(size));
            received.insert(key);
            if (sizes.contains(key)) {
                CHECK(gone == 0);
                continue;
            }
            sizes[key] = size;
            order.push_back(key);
            for (std::size_t each = 0; each < gone; ++each, ++dropped) {
                REQUIRE(!order.empty());
                sizes.erase(order.front()); // the oldest first, and no more than has to go
                order.erase(order.begin());
            }
            CHECK(items.bytes() <= cap);
            CHECK(items.bytes() > cap / 2 * (dropped > 0 ? 1 : 0));
        }
        CHECK(dropped > 0);
        for (std::uint64_t origin = 1; origin <= 3; ++origin) {
            std::vector<std::uint64_t> held, missing, model_held, model_missing;
            joinery::containers::column<item_key> lacking;
            items.for_each({{origin}, 20, 180}, [&](const gossip::detail::item& each) {
                held.push_back(each.key.sequence);
                CHECK(each.bytes.size() == sizes[each.key]);
                return true;
            });
            items.for_each_missing({{origin}, 20, 180}, [&](std::uint64_t each) {
                missing.push_back(each);
                return true;
            });
            for (std::uint64_t each = 20; each <= 180; ++each) {
                const item_key key{{origin}, each};
                CHECK((items.find(key) != nullptr) == sizes.contains(key));
                CHECK(items.received(key) == received.contains(key));
                if (sizes.contains(key)) model_held.push_back(each);
                if (!sizes.contains(key)) lacking.push_back(key);
                if (!received.contains(key)) model_missing.push_back(each);
            }
            CHECK(held == model_held);
            CHECK(missing == model_missing);
            CHECK(items.lacking({{origin}, 20, 180}, 1000) == lacking);
            CHECK(items.lacking({{origin}, 20, 180}, 1).size() <= 1);
        }
    }
}

TEST_CASE("ten times the latest items of an origin are told of, the last that came first") {
    relay items(1 << 20, 100);
    for (std::uint64_t sequence : {1U, 2U, 3U, 5U, 7U, 9U, 11U}) items.add({{1}, sequence}, {});
    items.add({{2}, 1}, bytes_of(1));
    items.note({{3}, 1}); // has no bytes to give
    for (int told = 0; told < 10; ++told) {
        const auto ranges = items.fresh(100);
        REQUIRE(ranges.size() == 5);
        CHECK(ranges[0].origin == crdt::replica_id{2});
        for (std::size_t each = 1; each < 5; ++each) { // four ranges of an origin at most
            CHECK(ranges[each].origin == crdt::replica_id{1});
            CHECK(ranges[each].lo == 13 - 2 * each);
            CHECK(ranges[each].hi == 13 - 2 * each);
        }
    }
    CHECK(items.fresh(100).empty());
    items.add({{1}, 4}, bytes_of(1));
    const auto ranges = items.fresh(4);
    REQUIRE(ranges.size() == 4);
    CHECK(ranges[3].lo == 1);
    CHECK(ranges[3].hi == 5);
    items.add({{2}, 2}, bytes_of(1));
    CHECK(items.fresh(1).size() == 1);
}

TEST_CASE("a small item does not inherit the memory of a large one") {
    relay items(100'000, 4);
    items.add({{1}, 1}, bytes_of(99'900));
    items.add({{1}, 2}, bytes_of(10)); // the first one goes
    items.add({{1}, 3}, bytes_of(10));
    CHECK(items.find({{1}, 3})->capacity() <= 1024);
}

TEST_CASE("a full relay stays within its cap while items of many sizes pass through") {
    constexpr std::size_t cap = 100'000;
    constexpr std::uint64_t count = 50'000;
    relay items(cap, 4);
    gossip::random chance(1);
    for (std::uint64_t each = 1; each <= count; ++each)
        items.add({{1}, each}, bytes_of(chance.below(20) == 0 ? 1000 : 20));
    std::size_t memory = 0;
    for (std::uint64_t each = 1; each <= count; ++each)
        if (const auto* held = items.find({{1}, each})) memory += held->capacity();
    CHECK(memory <= cap);
}

TEST_CASE("members that name different evicted items of an origin report no new loss in turn") {
    joinery::gossip::detail::relay held(1000, 8);
    const joinery::crdt::replica_id origin{1};
    CHECK(held.note_lost({origin, 5}));
    CHECK(held.note_lost({origin, 7}));
    CHECK(!held.note_lost({origin, 5}));
    CHECK(!held.note_lost({origin, 7}));
    // A number that no writer has reached hides no later loss.
    CHECK(held.note_lost({origin, 1'000'000}));
    CHECK(held.note_lost({origin, 8}));
}

} // namespace relay_test
