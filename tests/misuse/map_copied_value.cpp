// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>

namespace crdt = joinery::crdt;

void visit(crdt::g_map<int, crdt::g_counter>& pages, crdt::replica_id self) {
    pages.update_in_place(1, [self](auto visits) { visits.increment(self); });
}
