// SPDX-License-Identifier: Apache-2.0
#include "../support/expiring_steps.hpp"
#include "../support/ordered_tree_steps.hpp"
#include "../support/random_steps_logs.hpp"
#include "../support/random_steps_non_causal.hpp"
#include "../support/row_steps.hpp"

#include <crdt.hpp>

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace footprint_test {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;
using std::string;

TEST_CASE_TEMPLATE("one delta does not explain two changes", L, crdt::g_counter, crdt::pn_counter,
                   crdt::version_vector, crdt::g_set<string>, crdt::two_p_set<string>,
                   crdt::or_set<string>, crdt::rw_set<string>, crdt::lww_map<string, string>,
                   crdt::g_map<string, crdt::g_counter>, crdt::or_map<string, crdt::or_set<string>>,
                   crdt::max_register<int>, crdt::max_register<string>, crdt::min_register<string>,
                   crdt::lww_register<string>, crdt::event_log<string>,
                   crdt::hyperloglog<std::uint64_t, 8>, crdt::tree<int>,
                   crdt::expiring_map<string, int, 3>, testing::tasks, crdt::ordered_tree<string>) {
    int incomplete = 0;
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        CAPTURE(seed);
        testing::rng random(seed);
        L state{};
        for (int update = 0; update < 10; ++update) {
            const crdt::replica_id self{1 + random.below(2)};
            const L old = state;
            const crdt::footprint<L> earlier(state, self);
            const L first = testing::random_step<L>{}(state, self, random);
            const L second = testing::random_step<L>{}(state, self, random);
            for (const L* delta : {&first, &second}) {
                if (crdt::join(old, *delta) == state) continue;
                ++incomplete;
                CHECK(!earlier.explains(state, *delta));
            }
        }
    }
    CHECK(incomplete > 10);
}

TEST_CASE_TEMPLATE("a delta does not explain a count under another id", L, crdt::g_counter,
                   crdt::pn_counter, crdt::bounded_counter, crdt::version_vector) {
    L state;
    for (const std::uint64_t other : {2U, 2U, 3U, 2U}) {
        const crdt::footprint earlier(state, {1});
        const L theirs = state.increment({other}), mine = state.increment({1});
        CHECK_FALSE(earlier.explains(state, mine));
        CHECK(earlier.explains(state, crdt::join(mine, theirs)));
    }
    for (std::uint64_t other = 4; other < 300; ++other) {
        const crdt::footprint earlier(state, {1});
        const L theirs = state.increment({other});
        CHECK_FALSE(earlier.explains(state, {}));
        CHECK(earlier.explains(state, theirs));
    }
}

TEST_CASE("a delta does not explain a transfer that it lacks") {
    crdt::bounded_counter state;
    state.increment({1}, 100);
    for (int round = 0; round < 2; ++round) {
        const auto old = state;
        const crdt::footprint earlier(state, {1});
        const auto first = state.transfer({1}, {2}, 5, state);
        CHECK_FALSE(earlier.explains(state, {}));
        const auto second = state.transfer({1}, {3}, 5, state);
        CHECK_FALSE(earlier.explains(state, second));
        CHECK(earlier.explains(state, crdt::join(first, second)));
        CHECK(earlier.explains(state, crdt::difference(state, old)));
    }
}

TEST_CASE_TEMPLATE("a delta does not explain a second write with the same stamp", T, string,
                   std::optional<string>) {
    crdt::lww_register<T> state;
    const auto first = state.assign({1}, 5, "a");
    const crdt::footprint earlier(state, {1});
    const auto second = state.assign({1}, 5, "b");
    CHECK_FALSE(earlier.explains(state, {}));
    CHECK_FALSE(earlier.explains(state, first));
    CHECK(earlier.explains(state, second));
}

TEST_CASE("a delta does not explain the dots that a merge has brought beside it") {
    for (const std::uint64_t replicas : {1U, 3000U}) {
        crdt::or_set<int> state;
        for (std::uint64_t each = replicas; each != 0; --each) state.add({2 * each}, 100);
        auto offline = state;
        const auto again = offline.add({77}, 100);
        offline = state;
        const crdt::footprint earlier(state, {2});
        state.merge(again);
        const auto added = state.add({2}, 1);
        CHECK_FALSE(earlier.explains(state, added));
        CHECK(earlier.explains(state, crdt::join(added, again)));
        CHECK(earlier.explains(state, crdt::difference(state, offline)));
    }
}

TEST_CASE("the tally of a context is its size, however it has grown") {
    testing::rng random(1);
    crdt::causal_context all, some;
    for (int step = 0; step < 6000; ++step) {
        const crdt::replica_id id{random.below(40)};
        const auto first = 1 + random.below(2000);
        (step % 3 == 0 ? some : all).add({id, first, first + random.below(12)});
        if (step % 7 == 0) all.add_next(all.upcoming(id));
        if (step % 500 == 0 || step % 500 == 9) all.merge(std::exchange(some, {}));
        REQUIRE(all.tally() == all.size());
    }
    for (const auto& made :
         {all.difference(some), all.intersection(some),
          joinery::wire::decode<crdt::causal_context>(joinery::wire::encode(all))})
        CHECK(made.tally() == made.size());
}

} // namespace footprint_test
