// SPDX-License-Identifier: Apache-2.0
// The checks that explain a mistake refuse nothing that works.
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <extras/records.hpp>

#include <functional>
#include <utility>

namespace crdt = joinery::crdt;
using crdt::g_counter;
using crdt::replica_id;

struct without_equality {
    BOOST_HANA_DEFINE_STRUCT(without_equality, (g_counter, visits));
};

bool absorb(without_equality& mine, const without_equality& theirs) {
    return crdt::merge(mine, theirs);
}

struct derived_delta : g_counter {};

/// Takes the id only as an lvalue, and can be called only as one.
struct lvalues_only {
    g_counter operator()(g_counter& visits, replica_id& id) & { return visits.increment(id); }
};

void update(crdt::g_map<int, g_counter>& pages, replica_id self, g_counter& kept) {
    pages.update(self, 1, [&](auto& visits, auto id) -> const g_counter& {
        return kept = visits.increment(id);
    });
    pages.update(self, 1, [&](auto& visits, auto id) -> g_counter&& {
        return std::move(kept = visits.increment(id));
    });
    pages.update(self, 1,
                 [&](auto& visits, auto id) { return std::cref(kept = visits.increment(id)); });
    pages.update(self, 1,
                 [](auto& visits, auto id) { return derived_delta{visits.increment(id)}; });
    pages.update(self, 1, lvalues_only{});
}

void update(joinery::extras::records<g_counter>& pages) {
    pages.update("a", [](auto& visits, auto me) { visits.increment(me); });
    pages.update("a", [](auto&& visits, const auto& me) { visits.increment(me); });
    pages.update("a", [](auto visits, auto me) { return visits.increment(me); });
    pages.update("a", [](const auto& visits, auto) { return visits.value(); });
    pages.update("a", lvalues_only{});
    (void)pages.update_each({}, [](std::string_view, auto& all, auto me) { all.increment(me); });
    (void)pages.update_each({}, [](auto key, auto all, auto me) {
        return key.c_str() != nullptr ? all.increment(me) : g_counter();
    });
}
