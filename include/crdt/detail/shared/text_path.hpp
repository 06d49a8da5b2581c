// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../row_map.hpp"
#include "../../text.hpp"

#include <concepts>
#include <type_traits>

namespace joinery::crdt::detail {

/// A text in a state or a delta.
struct located_text {
    /// Null if its key or row is absent.
    const text_content* content = nullptr;
    /// That of the causal map around it, if there is one. Null below an absent key of a g_map.
    const causal_context* context = nullptr;
};

/// Follows keys into the values of an or_map.
template <class Store>
const text_content* text_below(const Store* store) {
    static_assert(std::derived_from<Store, text_content>,
                  "text_at: the steps lead to no crdt::text");
    return store;
}
template <class Store, class Key, class... Keys>
const text_content* text_below(const Store* map, const Key& key, const Keys&... keys) {
    return detail::text_below(map != nullptr ? map->find(key) : nullptr, keys...);
}

template <class K, class Row, class Key>
located_text locate_in_row(const row_map<K, Row>&, const Key&) {
    static_assert(false, "text_at: after the key of a row, name its field, as in &card::title");
    return {};
}
template <class K, class Row, class Key, class Member, class... Keys>
located_text locate_in_row(const row_map<K, Row>& rows, const Key& key, Member field,
                           const Keys&... keys) {
    return {detail::text_below(rows.find(key, field), keys...),
            &row_access::column(rows, field).context()};
}

/// Follows steps into a value: members of structs, keys of maps, and a key and a member for a row.
template <class Value>
located_text locate_text(const Value& value) {
    static_assert(std::derived_from<Value, text>, "text_at: the steps lead to no crdt::text");
    return {&value.content(), &value.context()};
}
template <class Value, class Step, class... Steps>
located_text locate_text(const Value& value, const Step& step, const Steps&... steps) {
    if constexpr (std::is_member_object_pointer_v<Step>) {
        return detail::locate_text(value.*step, steps...);
    } else if constexpr (requires { typename Value::row_type; }) {
        return detail::locate_in_row(value, step, steps...);
    } else if constexpr (causal_type<Value>) {
        return {detail::text_below(value.find(step), steps...), &value.context()};
    } else {
        const auto* const found = value.find(step);
        return found != nullptr ? detail::locate_text(*found, steps...) : located_text{};
    }
}

/// The letters of a text whose dots are in a context.
inline text_content part_of(const text_content& whole, const causal_context& dots) {
    text_content part;
    if (const dot_blocks live = dot_blocks::live_in(whole, dots); !live.empty())
        part.add(whole, live);
    return part;
}

} // namespace joinery::crdt::detail
