// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../cases.hpp"
#include "search.hpp"

#include <coordination/lock.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace lock_search_test {

using coordination_test::candidate;
using joinery::coordination::lock;
using joinery::coordination::time_point;

namespace {

/// A planted bug: it believes that it holds for a little longer than it does.
struct late_lock : lock {
    using lock::lock;
    bool held(time_point now) const { return lock::held(now - std::chrono::seconds(1)); }
};

/// Some locks that have asked to hold; the first `settled` of them are in line.
template <class Lock = lock>
coordination_test::world<Lock> line_of(std::uint64_t size, std::size_t settled,
                                       std::uint32_t holders = 1) {
    std::vector<Lock> all;
    for (std::uint64_t id = 1; id <= size; ++id) {
        all.emplace_back(candidate(id, "report", holders));
        all.back().acquire();
    }
    coordination_test::world<Lock> made(std::move(all));
    for (std::size_t i = 0; i < settled; ++i) made.at.settle(made.all[i]);
    return made;
}

/// How often somebody who believes that he holds does not, or too many do.
template <class Lock>
std::size_t mistakes(const coordination_test::world<Lock>& from, int depth, std::ptrdiff_t most) {
    using world = coordination_test::world<Lock>;
    coordination_test::search<Lock> all;
    std::size_t held = 0;
    all.is_right = [&](const world& made) {
        const auto holds = [&](const Lock& each) { return each.held(made.at.now); };
        const auto count = std::count_if(made.all.begin(), made.all.end(), holds);
        if (count == 0) return true;
        ++held;
        auto copy = made.at;
        return count <= most &&
               std::all_of(made.all.begin(), made.all.end(),
                           [&](const Lock& each) { return !holds(each) || copy.writes(each); });
    };
    all.commands = [](const world& now, std::vector<world>& next) {
        for (std::size_t i = 0; i < now.all.size(); ++i) {
            if (!now.all[i].held(now.at.now)) continue;
            next.push_back(now);
            next.back().all[i].release();
        }
    };
    all.run(from, depth);
    MESSAGE(all.worlds, " worlds, held in ", held, ", late writes ", all.given_up);
    CHECK(held > 0);
    return all.wrong;
}

} // namespace

TEST_CASE("whatever happens, one holds at most, and its writes are taken") {
    const int depth = coordination_test::depth(joinery_test::divisor() > 1 ? 6 : 8);
    SUBCASE("two come") { CHECK(mistakes(line_of(2, 0), depth, 1) == 0); }
    SUBCASE("one waits for the other") { CHECK(mistakes(line_of(2, 2), depth, 1) == 0); }
    SUBCASE("two wait for one") { CHECK(mistakes(line_of(3, 3), depth - 1, 1) == 0); }
    SUBCASE("two of three may hold") { CHECK(mistakes(line_of(3, 3, 2), depth - 1, 2) == 0); }
}

TEST_CASE("the search finds a lock that is late by a second") {
    CHECK(mistakes(line_of<late_lock>(2, 2), 6, 1) > 0);
}

} // namespace lock_search_test
