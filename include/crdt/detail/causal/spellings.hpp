// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dot_pass.hpp"
#include "dot_view.hpp"

#include <concepts>
#include <optional>

// Equal keys may have different bytes, as with a type whose order ignores case. An entry's id and
// version have those of its first dot: a map keeps the key that came first, and a set keeps an
// element for each dot.

namespace joinery::crdt::detail {

template <class View>
inline constexpr bool has_spellings = false;
template <class K, class Rest>
inline constexpr bool has_spellings<keyed_view<K, Rest>> =
    !(one_spelling<K>() || std::same_as<K, dot> || std::same_as<K, replica_id>) ||
    has_spellings<Rest>;

/// Whether two views of one entry have keys with the same bytes.
template <class View>
bool keys_spelled_alike([[maybe_unused]] const View& a, [[maybe_unused]] const View& b) {
    if constexpr (has_spellings<View>)
        return (a.key == b.key || detail::spelled_alike(*a.key, *b.key)) &&
               detail::keys_spelled_alike(a.below, b.below);
    else
        return true;
}

/// Whether all dots that a store has in the entry of `named` are spelled as that is.
template <class Store, class View>
bool spells_as([[maybe_unused]] const Store& store, [[maybe_unused]] const View& named) {
    bool is_alike = true;
    if constexpr (has_spellings<View>)
        store.for_leaf(named, [&](const dot&, const View& v) {
            is_alike = is_alike && detail::keys_spelled_alike(named, v);
        });
    return is_alike;
}

/// The view of the first dot for which for_dots(f) calls f(dot, view); `named` if there is none.
template <class View, class ForDots>
View first_view(const View& named, [[maybe_unused]] ForDots for_dots) {
    if constexpr (has_spellings<View>) {
        std::optional<View> first;
        for_dots([&](const dot&, const View& v) { first = first.value_or(v); });
        return first.value_or(named);
    } else {
        return named;
    }
}

/// What a view becomes when it is put into a store, whose maps keep the keys that they have.
template <class Store, class View>
View under_held_keys([[maybe_unused]] const Store& store, const View& v) {
    if constexpr (has_spellings<View> && keyed_store<Store>)
        if (const auto* const held = dot_pass<Store>::map_in(store).entries().entry_of(*v.key))
            return {&held->first, detail::under_held_keys(held->second, v.below)};
    return v;
}

} // namespace joinery::crdt::detail
