// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_map.hpp>

int main() { const joinery::crdt::g_map<int, int> ranks; }
