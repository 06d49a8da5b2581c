// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../cases.hpp"
#include "search.hpp"

#include <coordination/once.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace once_test {

namespace coordination = joinery::coordination;
using coordination::once;
using coordination::once_state;
using coordination_test::candidate;
using coordination_test::table;
using std::chrono::seconds;

namespace {

std::vector<once> workers(std::uint64_t size, std::uint64_t period) {
    std::vector<once> all;
    for (std::uint64_t id = 1; id <= size; ++id) {
        all.emplace_back(candidate(id));
        all.back().begin(period);
    }
    return all;
}

} // namespace

TEST_CASE("one does the task, and all know that it is done") {
    table t;
    auto all = workers(8, 5);
    t.settle_all(all);
    CHECK(all[0].state(t.now) == once_state::mine);
    CHECK(all[1].state(t.now) == once_state::waiting);
    CHECK(coordination::name_of(all[1].state(t.now)) == "waiting");
    all[0].finish();
    t.settle_all(all);
    for (const once& each : all) CHECK(each.state(t.now) == once_state::done);
    auto late = workers(1, 4);
    t.settle(late[0]);
    CHECK(late[0].state(t.now) == once_state::done);
    for (once& each : all) each.begin(6);
    t.settle_all(all);
    CHECK(std::count_if(all.begin(), all.end(), [&](const once& each) {
              return each.state(t.now) == once_state::mine;
          }) == 1);
}

TEST_CASE("a write that is the task is taken once, though its worker dies before it hears of it") {
    table t;
    auto all = workers(3, 1);
    t.settle_all(all);
    CHECK(t.writes(all[0]));
    CHECK_FALSE(t.writes(all[0]));
    t.settle(all[1], all[2]);
    CHECK(all[1].state(t.now) == once_state::done);
    CHECK(all[2].state(t.now) == once_state::done);
}

TEST_CASE("a worker that dies before its write is replaced") {
    table t;
    auto all = workers(2, 1);
    t.settle_all(all);
    t.now += seconds(4);
    t.settle(all[1]);
    t.now += seconds(1);
    t.settle(all[1]);
    CHECK(all[1].state(t.now) == once_state::mine);
    CHECK_FALSE(t.writes(all[0]));
    CHECK(t.writes(all[1]));
}

TEST_CASE("whatever happens, a task that is one write happens once at most") {
    coordination_test::search<once> all;
    std::size_t done = 0;
    all.is_right = [&](const auto& made) {
        const auto size = made.at.store.read("effect", {}).value.size();
        done += size;
        return size <= 1;
    };
    all.commands = [](const auto& now, auto& next) {
        for (std::size_t i = 0; i < now.all.size(); ++i) {
            if (now.all[i].fence().token == 0) continue; // though it may have lost it since
            next.push_back(now);
            auto& store = next.back().at.store;
            store.write(now.all[i].fence(), "effect", store.read("effect", {}).value + "x");
        }
    };
    coordination_test::world<once> from(workers(2, 1));
    from.at.settle(from.all[0]);
    all.run(from, coordination_test::depth(joinery_test::divisor() > 1 ? 5 : 7));
    MESSAGE(all.worlds, " worlds, done in ", done);
    CHECK(all.wrong == 0);
    CHECK(done > 0);
}

TEST_CASE("a finished task stays finished, whatever its worker calls next") {
    table t;
    auto all = workers(2, 1);
    t.settle_all(all);
    all[0].finish();
    CHECK(all[0].state(t.now) != once_state::mine);
    auto expected = once_state::done;
    SUBCASE("the same period") { all[0].begin(1); }
    SUBCASE("the next one") {
        all[0].begin(2);
        expected = once_state::mine;
    }
    SUBCASE("release") {
        all[0].release();
        expected = once_state::idle;
    }
    t.settle_all(all);
    CHECK(all[0].state(t.now) == expected);
    CHECK(all[1].state(t.now) == once_state::done);
}

} // namespace once_test
