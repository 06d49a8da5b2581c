// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>
#include <crdt/or_set.hpp>
#include <crdt/undo_history.hpp>

namespace crdt = joinery::crdt;

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (crdt::or_set<int>, tags), (crdt::g_counter, visits));
    bool operator==(const page&) const = default;
};

int main() {
    page state;
    crdt::undo_history<page> history;
    const auto visit = [](crdt::g_counter& visits, auto id) { return visits.increment(id); };
    history.record(&page::visits, visit)(state, crdt::replica_id{1});
}
