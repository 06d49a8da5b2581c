// SPDX-License-Identifier: Apache-2.0
#include <crdt/or_set.hpp>

struct order {
    int number = 0;
    friend bool operator==(const order&, const order&) = default;
};

int main() { joinery::crdt::or_set<order> orders; }
