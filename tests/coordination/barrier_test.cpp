// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../cases.hpp"
#include "search.hpp"

#include <coordination/barrier.hpp>
#include <coordination/latch.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace barrier_test {

namespace coordination = joinery::coordination;
using coordination::barrier;
using coordination::barrier_state;
using coordination::latch;
using coordination_test::table;
using std::chrono::seconds;

namespace {

template <class Meeting = barrier>
std::vector<Meeting> members(std::size_t size) {
    std::vector<Meeting> all;
    for (std::size_t i = 0; i < size; ++i)
        all.emplace_back("meeting", "process " + std::to_string(i), size);
    return all;
}
std::ptrdiff_t count(const std::vector<barrier>& all, barrier_state state) {
    return std::count_if(all.begin(), all.end(),
                         [&](const barrier& each) { return each.state() == state; });
}

} // namespace

TEST_CASE("nobody passes before all have entered, in each round") {
    table t;
    auto all = members(8);
    for (int round = 0; round < 5; ++round) {
        for (std::size_t i = 0; i < all.size(); ++i) {
            CHECK(count(all, barrier_state::waiting) == static_cast<std::ptrdiff_t>(i));
            all[i].enter(t.now + seconds(5));
            t.settle(all[i]);
        }
        t.settle_all(all);
        CHECK(count(all, barrier_state::passed) == 8);
    }
}

TEST_CASE("if one does not come the others time out, and the next round works") {
    table t;
    auto all = members(8);
    for (std::size_t i = 1; i < all.size(); ++i) all[i].enter(t.now + seconds(5));
    t.settle_all(all);
    CHECK(count(all, barrier_state::waiting) == 7);
    t.now += seconds(5);
    t.settle_all(all);
    CHECK(count(all, barrier_state::timed_out) == 7);
    for (auto& each : all) each.enter(t.now + seconds(5));
    t.settle_all(all);
    CHECK(count(all, barrier_state::passed) == 8);

    // Who is late for a round is not taken for one of the next.
    for (std::size_t i = 1; i < all.size(); ++i) all[i].enter(t.now + seconds(5));
    t.settle_all(all);
    t.now += seconds(5);
    t.settle_all(all);
    for (std::size_t i = 1; i < all.size(); ++i) all[i].enter(t.now + seconds(5));
    all[0].enter(t.now + seconds(5));
    t.settle_all(all);
    CHECK(all[0].state() == barrier_state::timed_out);
    CHECK(count(all, barrier_state::waiting) == 7);
    all[0].enter(t.now + seconds(5));
    t.settle_all(all);
    CHECK(count(all, barrier_state::passed) == 8);
}

TEST_CASE("a latch opens once all have arrived, and for those that come later") {
    table t;
    auto all = members<latch>(3);
    for (std::size_t i = 0; i < 3; ++i) {
        CHECK_FALSE(all[0].is_open());
        all[i].arrive();
        all[i].arrive();
        t.settle_all(all);
    }
    latch watcher("meeting", "watcher", 3), late("meeting", "process 1", 3);
    late.arrive();
    t.settle(watcher, late);
    const auto writes = t.store.writes();
    for (const latch& each : all) CHECK(each.is_open());
    CHECK(watcher.is_open());
    CHECK(late.is_open());
    CHECK(writes == 3);
}

TEST_CASE("whatever happens, who passes has met all others") {
    coordination_test::search<barrier> all;
    std::size_t passed = 0, timed_out = 0;
    all.is_right = [&](const auto& made) {
        const bool any = count(made.all, barrier_state::passed) > 0;
        passed += any ? 1U : 0U;
        timed_out += count(made.all, barrier_state::timed_out) > 0 ? 1U : 0U;
        return !any || count(made.all, barrier_state::outside) == 0;
    };
    all.commands = [](const auto& now, auto& next) {
        for (std::size_t i = 0; i < now.all.size(); ++i) {
            if (now.all[i].state() != barrier_state::outside) continue;
            next.push_back(now);
            next.back().all[i].enter(now.at.now + seconds(2));
        }
    };
    all.run(coordination_test::world<barrier>(members(2)),
            coordination_test::depth(joinery_test::divisor() > 1 ? 8 : 10));
    MESSAGE(all.worlds, " worlds, passed in ", passed, ", timed out in ", timed_out);
    CHECK(all.wrong == 0);
    CHECK(passed > 0);
    CHECK(timed_out > 0);
}

} // namespace barrier_test
