// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <gossip/engine.hpp>

namespace crdt = joinery::crdt;

int main() {
    joinery::gossip::engine<crdt::g_counter> node({}, 1);
    node.update([](crdt::g_counter& visits, crdt::replica_id id) { visits.increment(id); });
}
