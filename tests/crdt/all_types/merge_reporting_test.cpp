// SPDX-License-Identifier: Apache-2.0
#include "../support/expiring_steps.hpp"
#include "../support/random_steps_non_causal.hpp"
#include "../support/row_steps.hpp"

#include <crdt.hpp>
#include <crdt/affected_keys.hpp>
#include <crdt/print.hpp>

#include <doctest/doctest.h>

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace merge_reporting_test {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;
using std::string;

namespace {

template <class L>
std::map<string, string> shown(const L& state) {
    std::map<string, string> all;
    state.for_each([&](const string& key, const auto&... value) {
        all[key] = (string() + ... + crdt::printed(value));
    });
    return all;
}

} // namespace

TEST_CASE_TEMPLATE("what a merge reports makes the new value of the old one", L,
                   crdt::g_set<string>, crdt::two_p_set<string>, crdt::or_set<string>,
                   crdt::rw_set<string>, crdt::lww_map<string, string>,
                   crdt::g_map<string, crdt::g_counter>, crdt::or_map<string, crdt::or_set<string>>,
                   crdt::expiring_map<string, int, 3>, testing::tasks) {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        CAPTURE(seed);
        testing::rng random(seed);
        std::array<L, 2> sides;
        for (int step = 0; step < 30; ++step) {
            const auto from = static_cast<std::size_t>(random.below(2));
            const L delta = testing::random_step<L>{}(sides[from], {from + 1}, random);
            if (random.chance(1, 2)) continue;
            const L& sent = random.chance(1, 2) ? delta : sides[from];
            L& to = sides[1 - from];
            const L joined = crdt::join(to, sent);
            auto view = shown(to);
            const std::set<string> affected = crdt::affected_keys(to, sent);
            CHECK(crdt::affected_keys(joined, sent).empty());
            crdt::merge_reporting(to, sent, [&](crdt::change_kind kind, const string& key) {
                CHECK((view.erase(key) == 0) == (kind == crdt::change_kind::added));
                CHECK(affected.contains(key));
                if (kind != crdt::change_kind::removed) view[key] = shown(to).at(key);
            });
            REQUIRE(to == joined);
            REQUIRE(view == shown(to));
            CHECK(!crdt::merge_reporting(to, sent,
                                         [](auto, const auto&) { FAIL("nothing is new"); }));
        }
    }
}

TEST_CASE("a merge names the nodes of a tree that have come, gone or moved, parents first") {
    using tree = crdt::tree<int>;
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        CAPTURE(seed);
        testing::rng random(seed);
        std::array<tree, 2> sides;
        for (int step = 0; step < 60; ++step) {
            const auto from = static_cast<std::size_t>(random.below(2));
            testing::random_step<tree>{}(sides[from], {from + 1}, random);
            if (random.chance(2, 3)) continue;
            tree& to = sides[1 - from];
            std::map<int, tree::parent_type> view(to.begin(), to.end()), walked;
            crdt::merge_reporting(to, sides[from], [&](crdt::change_kind kind, int node) {
                if (kind == crdt::change_kind::updated) CHECK(view.at(node) != to.parent(node));
                CHECK((view.erase(node) == 0) == (kind == crdt::change_kind::added));
                if (kind != crdt::change_kind::removed) view[node] = to.parent(node);
                if (kind == crdt::change_kind::removed) {
                    for (const auto& each : view) CHECK(each.second != node);
                } else if (const auto parent = to.parent(node)) {
                    REQUIRE(view.contains(*parent));
                    CHECK(view.at(*parent) == to.parent(*parent));
                }
            });
            to.for_each([&](int node, const auto& parent) { walked[node] = parent; });
            REQUIRE(view == walked);
        }
    }
}

TEST_CASE("a generic callback hears of the events that a log gains") {
    crdt::event_log<string> mine, theirs;
    theirs.append({1}, 1, "hello");
    int changed = 0;
    crdt::changes(mine, theirs, [&](auto, const auto& old, const auto& now) {
        changed += old.zero() && !now.zero() ? 1 : 0;
    });
    CHECK(changed == 1);
}

} // namespace merge_reporting_test
