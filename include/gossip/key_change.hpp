// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/merge_reporting.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace joinery::gossip {

namespace detail {

template <class Field>
concept tree_field = requires { typename Field::parent_type; };
template <class Field>
concept ordered_tree_field = tree_field<Field> && crdt::detail::causal_type<Field>;

template <class Field, class Key>
auto value_under(const Field& field, const Key& key) {
    if constexpr (requires { *field.find(key); }) {
        auto found = field.find(key); // a pointer to const, or an optional
        using shown = std::remove_cvref_t<decltype(*found)>;
        using value = std::optional< // a view would dangle after the next merge
            std::conditional_t<std::is_same_v<shown, std::string_view>, std::string, shown>>;
        return found ? value(std::in_place, std::move(*found)) : value();
    } else {
        return field.contains(key);
    }
}

} // namespace detail

/// What a watch reports about one key of a map, one element of a set, or one node of an
/// ordered_tree.
///
/// Invariant  `before` is the `after` of the key's previous change. It differs from `after`, if
///            only in bytes that == ignores.
template <class Field>
struct key_change {
    static_assert(
        (crdt::detail::set_or_map<Field> && !detail::tree_field<Field>) ||
            detail::ordered_tree_field<Field>,
        "watch takes a set or a map, or an ordered_tree; for other types, an engine has on_change "
        "and changes_since");

    using key_type = crdt::detail::first_parameter<Field>;
    /// For a map, a std::optional of what find() gives; for a set, whether it has the element; for
    /// an ordered_tree, a std::optional of the node's crdt::tree_place.
    using value_type =
        decltype(detail::value_under(std::declval<Field>(), std::declval<key_type>()));

    key_type key{};
    value_type before{};
    value_type after{};

    friend bool operator==(const key_change&, const key_change&) = default;
};

} // namespace joinery::gossip
