// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "merge_reporting.hpp"

#include <set>

namespace joinery::crdt {

/// The keys of a map, or the elements of a set, that merge(state, delta) would add, write or
/// remove. It merges nothing. Use it to check permissions, because a delta need not contain the
/// keys that it removes. A write counts even if it leaves the value as it was.
///
/// Of nested maps it names the outer keys. Of a tree it names the nodes that are moved or erased,
/// but not the nodes below them. Costs as difference(delta, state).
template <class L>
auto affected_keys(const L& state, const L& delta) {
    static_assert(
        detail::set_or_map<L> || requires { typename L::parent_type; },
        "affected_keys takes a set, a map or a tree: call it for each such field of a struct");
    std::set<detail::first_parameter<L>> keys;
    const auto add = [&](const detail::first_parameter<L>& key) { keys.insert(key); };
    detail::for_each_named(state, crdt::difference(delta, state), add);
    return keys;
}

} // namespace joinery::crdt
