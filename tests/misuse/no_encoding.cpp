// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_set.hpp>

struct order {
    int number = 0;
    friend auto operator<=>(const order&, const order&) = default;
};

int main() { return static_cast<int>(joinery::wire::encode(joinery::crdt::g_set<order>{}).size()); }
