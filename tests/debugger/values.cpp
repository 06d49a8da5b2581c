// SPDX-License-Identifier: Apache-2.0
// Values for gdb to show; expected.txt has what it should say.
#include <crdt.hpp>
#include <crdt/ordered_tree.hpp>

#include <cstdint>
#include <string>

namespace crdt = joinery::crdt;

void look() {}

int main() {
    const crdt::replica_id a{1};
    const crdt::replica_id b{2};
    crdt::or_set<int> few;
    crdt::or_set<int> many;
    crdt::or_set<int> crowd;
    crdt::g_counter visits;
    crdt::lww_map<int, int> ports;
    crdt::expiring_map<int, int, 9> online;
    crdt::rw_set<std::string> guests;
    crdt::two_p_set<int> once;
    crdt::g_set<int> grown;
    crdt::g_map<int, crdt::pn_counter> stock;
    crdt::ordered_tree<std::string> outline;
    crdt::ordered_tree<int> ring;
    crdt::or_map<int, crdt::ordered_tree<int>> lists;
    crdt::or_map<int, crdt::mv_register<std::string>> names;

    few.add(a, 7);
    few.merge(crdt::or_set<int>().add(b, 7));
    for (int each = 0; each < 3000; ++each) {
        many.add(a, each);
        crowd.add({static_cast<std::uint64_t>(each + 1)}, each);
        visits.increment({static_cast<std::uint64_t>(5000 - each)});
        ports.put(a, 1, each, 80);
    }
    many.remove(a, 1);
    ports.erase(a, 2, 0);
    online.put(a, 1, 1, 10, 5);
    online.put(a, 1, 2, 20, 6);
    online.erase(a, 1, 3);
    online.expire(a, 5);
    guests.add(a, "ann");
    guests.remove(a, "bob");
    once.add(a, 1);
    once.remove(a, 2);
    grown.add(a, 3);
    stock.update(a, 1, [](auto& count, auto self) { return count.decrement(self, 2); });
    names.update(a, 1, [](auto& name, auto self) { return name.assign(self, "ann"); });
    outline.insert(a, "a", outline.gap({}));
    outline.insert(a, "b", outline.gap("a"));
    outline.insert(a, "z", outline.gap_before("a"));
    for (const int node : {1, 2, 3}) ring.insert(a, node, ring.gap({}));
    auto other = ring;
    ring.move(a, 1, ring.gap(2));
    ring.erase(a, 3);
    other.move(b, 2, other.gap(1));
    other.move(b, 3, other.gap({}));
    other.insert(b, 4, other.gap(3));
    ring.merge(other);
    for (const int node : {5, 6})
        lists.update(
            a, 1, [&](auto& list, auto self) { return list.insert(self, node, list.gap({}, 0)); });
    look();
}
