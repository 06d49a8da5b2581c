// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_set.hpp>

#include <cereal/types/map.hpp>

int main() {
    const joinery::crdt::g_set<std::multimap<int, int>> all;
    return static_cast<int>(joinery::wire::encode(all).size());
}
