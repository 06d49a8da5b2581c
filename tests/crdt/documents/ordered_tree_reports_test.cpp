// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// What a delta of an ordered tree affects, and what a merge reports.
#include "../../cases.hpp"
#include "../support/ordered_tree_steps.hpp"
#include "../support/outlines.hpp"

#include <crdt/affected_keys.hpp>

#include <doctest/doctest.h>

#include <array>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

namespace ordered_tree_reports_test {

using namespace outlines_test;
namespace testing = joinery::testing;

TEST_CASE("a move affects its node, and an erase each node of the subtree") {
    const outline tree = sample();
    outline other = tree;
    using keys = std::set<string>;
    CHECK(crdt::affected_keys(tree, other.move(bert, "a", other.gap("b"))) == keys{"a"});
    CHECK(crdt::affected_keys(tree, other.erase(bert, "a")) == keys{"a", "a1", "a2"});
    CHECK(crdt::affected_keys(other, tree).empty());
}

using report = std::pair<crdt::change_kind, string>;

/// What a comparison of the whole trees finds.
std::set<report> differences(const outline& before, const outline& after) {
    std::set<report> all;
    for (const auto& [node, place] : testing::places_in(before)) {
        if (!after.contains(node))
            all.emplace(crdt::change_kind::removed, node);
        else if (after.find(node) != place)
            all.emplace(crdt::change_kind::updated, node);
    }
    for (const auto& each : after.value())
        if (!before.contains(each.first)) all.emplace(crdt::change_kind::added, each.first);
    return all;
}

bool is_below(const outline& tree, const string& lower, const string& upper) {
    for (auto at = tree.parent(lower); at; at = tree.parent(*at))
        if (*at == upper) return true;
    return false;
}

void check_order(const std::vector<report>& reports, const outline& before, const outline& after) {
    for (auto first = reports.begin(); first != reports.end(); ++first)
        for (auto later = first + 1; later != reports.end(); ++later) {
            if (first->first == crdt::change_kind::removed) {
                REQUIRE(later->first == crdt::change_kind::removed);
                REQUIRE_FALSE(is_below(before, later->second, first->second));
            } else {
                REQUIRE_FALSE(is_below(after, first->second, later->second));
            }
        }
}

/// Merges, and adds the kinds of the reports about nodes that `news` does not name to `unnamed`.
void check_reports(outline& state, const outline& news, std::set<crdt::change_kind>& unnamed) {
    const outline before = state, after = crdt::join(state, news);
    std::vector<report> reports;
    const bool grew = crdt::merge_reporting(state, news, [&](auto kind, const string& node) {
        REQUIRE(state == after);
        reports.emplace_back(kind, node);
    });
    REQUIRE(state == after);
    REQUIRE(grew == (before != after));
    const std::set<report> expected = differences(before, after);
    REQUIRE(std::set(reports.begin(), reports.end()) == expected);
    REQUIRE(reports.size() == expected.size());
    check_order(reports, before, after);

    const std::set<string> named = crdt::affected_keys(before, news);
    for (const auto& [kind, node] : reports)
        if (!named.contains(node)) unnamed.insert(kind);
}

TEST_CASE("a merge reports each node whose place has changed, in order") {
    std::set<crdt::change_kind> unnamed;
    for (std::uint64_t seed = 1; seed <= 30 + joinery_test::share_of(2000U); ++seed) {
        CAPTURE(seed);
        testing::rng random(seed);
        std::array<outline, 3> replicas;
        std::array<outline, 8> deltas;
        for (int step = 0; step < 120; ++step) {
            const auto who = wire::as_size(random.below(replicas.size()));
            outline& delta = deltas[wire::as_size(random.below(deltas.size()))];
            if (random.chance(1, 3))
                delta = testing::random_step<outline>{}(replicas[who], {who + 1}, random);
            else if (random.chance(1, 5))
                check_reports(replicas[who], replicas[(who + 1) % replicas.size()], unnamed);
            else
                check_reports(replicas[who], delta, unnamed);
        }
    }
    // Nodes were shown, were hidden, and were moved by a ring.
    CHECK(unnamed.size() == 3);
}

} // namespace ordered_tree_reports_test
