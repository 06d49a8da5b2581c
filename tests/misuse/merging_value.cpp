// SPDX-License-Identifier: Apache-2.0
#include <crdt/expiring_map.hpp>
#include <crdt/g_counter.hpp>

int main() { const joinery::crdt::expiring_map<int, joinery::crdt::g_counter, 1000> requests; }
