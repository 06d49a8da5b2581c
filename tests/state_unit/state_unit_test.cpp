// SPDX-License-Identifier: Apache-2.0
#include "../gossip/support/memory_backend.hpp"
#include "cart.hpp"

#include <doctest/doctest.h>

namespace state_unit_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

const auto visit = [](crdt::g_counter& visits, crdt::replica_id self) {
    return visits.increment(self);
};

TEST_CASE("an engine and a replica run on code that another file has compiled") {
    gossip::engine<cart> engine({.name = "anna", .incarnation = 1}, 1);
    engine.update(&cart::visits, visit);
    CHECK(engine.state().visits.value() == 1);

    gossip::identity who;
    who.name = who.address = "bert";
    who.entropy[0] = std::byte{1};
    gossip::replica<cart> replica(who);
    replica.update(&cart::visits, visit);
    CHECK(replica.state().visits.value() == 1);
}

TEST_CASE("documents run on code that another file has compiled") {
    gossip_test::memory_place place;
    gossip::stored_document<cart> stored(gossip_test::memory_backend{&place}, gossip::test_seed{1});
    stored.update(&cart::visits, visit);
    CHECK(stored.state().visits.value() == 1);

    gossip::document<crdt::g_counter> counter;
    counter.update({1}, visit);
    CHECK(counter.state().value() == 1);
}

} // namespace state_unit_test
