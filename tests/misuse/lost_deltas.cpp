// SPDX-License-Identifier: Apache-2.0
// Eight functions that change a copy where a delta is due. Each meets a static_assert.
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <gossip/document.hpp>
#include <gossip/engine.hpp>
#include <gossip/replica.hpp>
#include <gossip/stored_document.hpp>

using namespace joinery;

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (crdt::g_counter, hits));
    bool operator==(const page&) const = default;
};

void update(gossip::engine<page>& engine, gossip::replica<page>& replica,
            gossip::document<page>& document, gossip::stored_document<page>& stored) {
    engine.update([](auto all, auto me) { all.hits.increment(me); });
    engine.update(&page::hits, [](auto hits, auto me) { hits.increment(me); });
    replica.update([](auto all, auto me) { all.hits.increment(me); });
    document.update([](auto all, auto me) { all.hits.increment(me); });
    stored.update([](auto all, auto me) { all.hits.increment(me); });
}

void command(gossip::changes<page>& change) {
    change(&page::hits, [](auto hits, auto me) { hits.increment(me); });
}

void update(crdt::g_map<int, crdt::g_counter>& counts, crdt::or_map<int, crdt::or_set<int>>& sets,
            crdt::replica_id self) {
    counts.update(self, 1, [](auto count, auto me) { count.increment(me); });
    sets.update(self, 1, [](auto set, auto me) { set.add(me, 1); });
}
