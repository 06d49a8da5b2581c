// SPDX-License-Identifier: Apache-2.0
#include "random_steps_logs.hpp"
#include "random_steps_more.hpp"
#include "row_steps.hpp"

#include <crdt.hpp>

#include <doctest/doctest.h>

#include <cstdint>
#include <string>

namespace footprint_test {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;
using std::string;

TEST_CASE_TEMPLATE("one delta does not explain two changes (fault U1)", L, crdt::g_counter,
                   crdt::pn_counter, crdt::version_vector, crdt::g_set<string>,
                   crdt::two_p_set<string>, crdt::or_set<string>, crdt::rw_set<string>,
                   crdt::lww_map<string, string>, crdt::g_map<string, crdt::g_counter>,
                   crdt::or_map<string, crdt::or_set<string>>, crdt::max_register<int>,
                   crdt::event_log<string>, crdt::hyperloglog<std::uint64_t, 8>, crdt::tree<int>,
                   testing::tasks) {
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

} // namespace footprint_test
