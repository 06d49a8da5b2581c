// SPDX-License-Identifier: Apache-2.0
// The README's program: two replicas of a cart change independently, and one is merged into the
// other.
#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/or_set.hpp>
#include <joinery/wire.hpp>

#include <iostream>

using namespace joinery;

struct cart { // a struct of CRDTs is a CRDT
    crdt::or_set<std::string> items;
    crdt::g_counter visits;
};

int main() {
    const auto anna = crdt::replica_id::fresh(); // each writer has its own id
    const auto bert = crdt::replica_id::fresh();
    cart a;
    cart b;
    a.items.add(anna, "milk");
    a.visits.increment(anna, 3);
    b.items.add(bert, "eggs");
    b.visits.increment(bert, 4);

    const auto bytes = wire::encode(b);        // send these over any network
    crdt::merge(a, wire::decode<cart>(bytes)); // in any order, any number of times
    std::cout << a.items.size() << " items, " << a.visits.value() << " visits\n";
}
