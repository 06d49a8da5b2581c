// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "checkers.hpp"

#include <vector>

namespace checkers_test {

using coordination_test::most_at_once;
using coordination_test::wrong_order;

TEST_CASE("the checker of holders finds each way to break a lock") {
    CHECK(wrong_order({{3, 5, 1}, {1, 2, 2}, {2, 2, 2}}).empty());
    CHECK(wrong_order({{1, 2, 2}, {2, 5, 1}, {3, 2, 2}}) == "token 2 wrote after 5");
    CHECK(wrong_order({{1, 2, 2}, {2, 2, 1}}) == "two had token 2");
    CHECK(wrong_order({{1, 2, 2}, {1, 5, 1}}) == "two writes made version 1");
}

TEST_CASE("the checker of stays finds those that overlap") {
    CHECK(most_at_once({{0, 5}, {5, 7}, {7, 9}}) == 1);
    CHECK(most_at_once({{0, 5, false}, {1, 7, false}, {4, 9, false}, {5, 6, false}}) == 3);
    CHECK(most_at_once({{0, 5}, {4, 7}}) == 1000);
    CHECK(most_at_once({{0, 5, false}, {4, 7, true}}) == 1000);
}

TEST_CASE("the checker of barriers finds one that somebody leaves too early") {
    CHECK_FALSE(coordination_test::left_early({{1, 0, 5}, {1, 4, 6}, {2, 6, 9}, {2, 7, 8}}, 2));
    CHECK(coordination_test::left_early({{1, 0, 3}, {1, 4, 6}}, 2));
}

TEST_CASE("the checker of cells finds lost updates, old values and those out of nowhere") {
    using coordination_test::wrong_cell;
    using kind = coordination_test::operation::kind;
    const std::vector<coordination_test::operation> right{
        {kind::read, 0, 1, 0, 0, 0},  {kind::written, 1, 5, 0, 3, 10},
        {kind::read, 2, 4, 0, 0, 0},  {kind::unknown, 6, 7, 3, 0, 11},
        {kind::read, 8, 9, 0, 3, 10}, {kind::read, 10, 11, 0, 4, 11}};
    CHECK(wrong_cell(right) == "");
    const auto with = [&](const coordination_test::operation& planted) {
        auto all = right;
        all.push_back(planted);
        return wrong_cell(all);
    };
    CHECK(with({kind::written, 1, 5, 0, 2, 12}) == "a version was replaced twice");
    CHECK(with({kind::written, 1, 5, 1, 3, 12}) == "a version was written twice");
    CHECK(with({kind::written, 12, 13, 4, 4, 12}) == "a version fell");
    CHECK(with({kind::read, 12, 13, 0, 5, 12}) == "a value was read that nobody wrote");
    CHECK(with({kind::read, 12, 13, 0, 3, 10}) == "an old version came back");
}

} // namespace checkers_test
