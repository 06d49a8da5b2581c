// SPDX-License-Identifier: Apache-2.0
// What readers see after each merge, while writers die.
// Has generated cases.
#include "../support/seeds.hpp"
#include "../support/shop_replica.hpp"
#include "../support/step_world.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>

namespace each_step_test {

using namespace gossip_test;

using state = step_states::chosen_state;
using engines = step_world<gossip::engine<state>>;
using replicas = step_world<gossip::replica<state, short_logs>>;

template <class World>
void check(const step_plan& plan) {
    std::uint64_t inherited = 0, by_tree = 0;
    const auto played = seeds(plan.is_crowded ? 4 : 10);
    for (const std::uint64_t seed : played) {
        INFO("JOINERY_SEED=" << seed);
        World world(plan, seed);
        world.run(20);
        const bool is_settled = !plan.repair || world.converges();
        REQUIRE_MESSAGE(world.oracle.holds(), world.oracle.failure());
        CHECK(is_settled);
        CHECK(world.deaths == 3);
        CHECK(world.oracle.steps() > 40);
        by_tree += world.items_by_tree();
        inherited += world.inherited_ids();
    }
    CHECK((by_tree > 100 * played.size()) == plan.is_crowded);
    CHECK((inherited != 0) == plan.hands_on_ids);
}
void check_both(const step_plan& plan) {
    SUBCASE("engines") { check<engines>(plan); }
    SUBCASE("replicas") { check<replicas>(plan); }
}

TEST_CASE("without repair, an update that fits a datagram is merged whole") {
    // A replica that starts catches up by repair, even if that is off.
    check<engines>({.sizes = {0, 100, 400}, .repair = false, .whole_updates = true});
}

TEST_CASE_TEMPLATE("without faults, updates are whole and a writer has one value", World, engines,
                   replicas) {
    const auto is_single = [](const auto& entry) {
        return entry.second.value() == entry.second.current();
    };
    for (const std::uint64_t seed : seeds(10)) {
        INFO("JOINERY_SEED=" << seed);
        const bool is_small = seed % 2 == 0;
        World world({.sizes = {0, is_small ? 400U : 3000U}, .loss = 0, .whole_updates = is_small},
                    seed);
        world.oracle.require("one value", [&](const state& all) {
            return std::ranges::all_of(all.values, is_single);
        });
        world.run_calmly(30);
        CHECK(world.converges());
        CHECK_MESSAGE(world.oracle.holds(), world.oracle.failure());
    }
}

TEST_CASE("a key with small values stays until it is removed") { check_both({}); }

TEST_CASE("a key with values above a datagram stays until it is removed") {
    check_both({.sizes = {0, 3000}});
}

TEST_CASE("a key stays although updates and entries exceed max_blob") {
    check_both({.sizes = {0, 2500, 2500}, .max_blob = 4096});
}

TEST_CASE("peers keep the old value in place of one above max_blob") {
    check_both({.sizes = {0, 2500, 5000}, .max_blob = 4096});
}

TEST_CASE("repair alone takes no key away that was only overwritten") {
    check_both({.sizes = {0, 400, 2500}, .max_blob = 4096, .dissemination = false});
}

TEST_CASE("a delta that the member has to complete takes no key away") {
    check_both({.sizes = {0, 1000}, .max_blob = 4096, .forgets_deltas = true});
}

TEST_CASE("the spanning tree takes no key away, although its items overtake larger ones") {
    check_both({.sizes = {0, 0, 100, 3000}, .loss = 50, .is_crowded = true});
}

TEST_CASE("an id that is handed on takes no key away") {
    check<replicas>({.loss = 50, .hands_on_ids = true});
}

} // namespace each_step_test
