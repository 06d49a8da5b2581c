// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../row_map.hpp"
#include "../../text.hpp"

#include <concepts>
#include <cstddef>
#include <type_traits>

namespace joinery::crdt {
class rich_text_content;
}

namespace joinery::crdt::detail {

/// A rich text, or what stands for one in a map.
template <class T>
concept has_spans = requires(const T& x) { shown_spans(x); };
template <class T>
using content_of_text = std::conditional_t<has_spans<T>, rich_text_content, text_content>;

/// A text or a rich text in a state or a delta.
template <class Content = text_content>
struct located_text {
    /// Null if its key or row is absent.
    const Content* content = nullptr;
    /// That of the causal map around it, if there is one. Null below an absent key of a g_map.
    const causal_context* context = nullptr;
};
template <class Content>
located_text(const Content*, const causal_context*) -> located_text<Content>;

/// Follows keys into the values of an or_map.
template <class Store>
const content_of_text<Store>* text_below(const Store* store) {
    static_assert(std::derived_from<Store, text_content> || has_spans<Store>,
                  "text_at: the steps lead to no crdt::text");
    return store;
}
template <class Store, class Key, class... Keys>
const auto* text_below(const Store* map, const Key& key, const Keys&... keys) {
    return detail::text_below(map != nullptr ? map->find(key) : nullptr, keys...);
}

template <class K, class Row, class Key>
located_text<> locate_in_row(const row_map<K, Row>&, const Key&) {
    static_assert(false, "text_at: after the key of a row, name its field, as in &card::title");
    return {};
}
template <class K, class Row, class Key, class Member, class... Keys>
auto locate_in_row(const row_map<K, Row>& rows, const Key& key, Member field, const Keys&... keys) {
    return located_text{detail::text_below(rows.find(key, field), keys...),
                        &row_access::column(rows, field).context()};
}

/// Follows steps into a value: members of structs, keys of maps, and a key and a member for a row.
template <class Value>
located_text<content_of_text<Value>> locate_text(const Value& value) {
    static_assert(std::derived_from<Value, text> || has_spans<Value>,
                  "text_at: the steps lead to no crdt::text");
    return {&value.content(), &value.context()};
}
template <class Value, class Step, class... Steps>
auto locate_text(const Value& value, const Step& step, const Steps&... steps) {
    if constexpr (std::is_member_object_pointer_v<Step>) {
        return detail::locate_text(value.*step, steps...);
    } else if constexpr (requires { typename Value::row_type; }) {
        return detail::locate_in_row(value, step, steps...);
    } else if constexpr (causal_type<Value>) {
        return located_text{detail::text_below(value.find(step), steps...), &value.context()};
    } else {
        const auto* const found = value.find(step);
        using located = decltype(detail::locate_text(*found, steps...));
        return found != nullptr ? detail::locate_text(*found, steps...) : located{};
    }
}

/// The elements of a text whose dots are in a context.
template <class Content>
Content part_of(const Content& whole, const causal_context& dots) {
    Content part;
    if (const dot_blocks live = dot_blocks::live_in(whole, dots); !live.empty())
        part.add(whole, live);
    return part;
}
/// About how many bytes the elements of a text have, with the names and values of marks.
template <class Content>
std::size_t bytes_of_text(const Content& text) {
    std::size_t sum = 0;
    text.for_runs([&](const sequence_place&, const auto& elements, std::size_t) {
        sum += Content::items::bytes(elements);
    });
    return sum;
}

} // namespace joinery::crdt::detail
