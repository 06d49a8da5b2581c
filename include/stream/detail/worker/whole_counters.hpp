// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/g_counter.hpp"
#include "../../../crdt/g_map.hpp"
#include "../../../crdt/pn_counter.hpp"
#include "../../../wire/fields.hpp"

#include <concepts>

namespace joinery::stream::detail {

template <class L, class Counter>
inline constexpr bool has_counter = std::same_as<L, Counter>;
template <class K, class L, class Counter>
inline constexpr bool has_counter<crdt::g_map<K, L>, Counter> = has_counter<L, Counter>;
template <wire::reflected L, class Counter>
inline constexpr bool has_counter<L, Counter> = []<class... Field>(wire::fields<Field...>) {
    return (has_counter<typename Field::template type<L>, Counter> || ...);
}(wire::fields_of<L>{});

template <class L>
inline constexpr bool is_counters =
    std::same_as<L, crdt::g_counter> || std::same_as<L, crdt::pn_counter>;
template <wire::reflected L>
inline constexpr bool is_counters<L> = []<class... Field>(wire::fields<Field...>) {
    return (is_counters<typename Field::template type<L>> && ...);
}(wire::fields_of<L>{});

/// Whether the delta of an entry is about as large as the entry, in the totals of one partition.
template <class L>
inline constexpr bool is_map_of_counters = false;
template <class K, class L>
inline constexpr bool is_map_of_counters<crdt::g_map<K, L>> = is_counters<L>;

/// The delta of a pn_counter may hold only increments or only decrements, which a sink would
/// mistake for the total. So each counter in `delta`, also inside structs and g_maps, is replaced
/// by that of `state`. Precondition: `state` includes `delta`.
template <class Counter = crdt::pn_counter, class L>
void make_counters_whole(L& delta, const L& state) {
    if constexpr (std::same_as<L, Counter>) {
        if (!crdt::is_bottom(delta)) delta = state;
    } else if constexpr (wire::reflected<L>) {
        wire::for_each_field<L>([&]<class Field>(Field) {
            make_counters_whole<Counter>(Field::get(delta), Field::get(state));
        });
    } else if constexpr (has_counter<L, Counter>) {
        delta = delta.map_values([&](const auto& key, auto value) {
            make_counters_whole<Counter>(value, *state.find(key));
            return value;
        });
    }
}

} // namespace joinery::stream::detail
