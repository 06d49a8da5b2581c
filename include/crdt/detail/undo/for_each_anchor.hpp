// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/fields.hpp"
#include "../../anchor.hpp"
#include "../causal/causal.hpp"

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <tuple>
#include <type_traits>
#include <variant>

namespace joinery::crdt::detail {

/// The types that a T is made of: the fields of a struct, or the arguments of a template.
template <class T>
struct part_types : std::type_identity<std::tuple<>> {};
template <class T>
struct part_types<T*> : std::type_identity<std::tuple<T>> {};
template <class T, std::size_t N>
struct part_types<std::array<T, N>> : std::type_identity<std::tuple<T>> {};
template <template <class...> class Template, class... T>
    requires(!wire::reflected<Template<T...>>)
struct part_types<Template<T...>> : std::type_identity<std::tuple<T...>> {};
template <template <class, class, std::uint64_t> class Map, class K, class V, std::uint64_t N>
    requires(!wire::reflected<Map<K, V, N>>)
struct part_types<Map<K, V, N>> : std::type_identity<std::tuple<K, V>> {}; // an expiring_map
template <wire::reflected T>
struct part_types<T> {
    template <class... Field>
    static std::tuple<typename Field::template type<T>...>* of(wire::fields<Field...>);
    using type = std::remove_pointer_t<decltype(of(wire::fields_of<T>{}))>;
};

/// Whether a T can hold an anchor. `Outer` are the types around it, which it may contain again.
template <class T, class... Outer>
consteval bool holds_anchors() {
    if constexpr (std::same_as<T, anchor>)
        return true;
    else if constexpr ((std::same_as<T, Outer> || ...))
        return false;
    else
        return []<class... Part>(std::type_identity<std::tuple<Part...>>) consteval {
            return (holds_anchors<std::remove_cvref_t<Part>, T, Outer...>() || ...);
        }(std::type_identity<typename part_types<T>::type>{});
}

/// Calls f(anchor) for each one in a value: in structs, standard containers, CRDTs, and the views
/// of their dots.
template <class T, class F>
void for_each_anchor(const T& value, const F& f) {
    const auto visit = [&](const auto&... part) -> void { (for_each_anchor(part, f), ...); };
    if constexpr (!holds_anchors<T>()) {
        return;
    } else if constexpr (std::same_as<T, anchor>) {
        f(value);
    } else if constexpr (wire::reflected<T>) {
        wire::for_each_field<T>([&]<class Field>(Field) { visit(Field::get(value)); });
    } else if constexpr (causal_type<T>) {
        causal_access::live(value).for_each([&](const dot&, const auto& view) { visit(view); });
    } else if constexpr (std::ranges::range<const T>) {
        for (const auto& each : value) visit(each);
    } else if constexpr (requires { *value; }) {
        if (value) visit(*value);
    } else if constexpr (requires { value.valueless_by_exception(); }) {
        std::visit(visit, value);
    } else if constexpr (requires { value.first, value.second; }) {
        visit(value.first, value.second);
    } else if constexpr (requires { std::tuple_size<T>::value; }) {
        std::apply(visit, value);
    } else if constexpr (requires { value.key, value.below; }) {
        visit(value.key, value.below);
    } else if constexpr (requires { value.value(); }) {
        visit(value.value());
    } else if constexpr (requires { value.value; }) {
        visit(value.value);
    } else if constexpr (requires { value.payload; }) {
        visit(value.payload);
    }
}

} // namespace joinery::crdt::detail
