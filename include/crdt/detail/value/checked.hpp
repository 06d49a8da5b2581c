// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../lattice.hpp"
#include "element.hpp"

#include <concepts>
#include <memory>
#include <tuple>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

// The first line of an error that says what is wrong with a user's type, and what to do. A concept
// in the head of a template would say only that it does not hold.

template <class T>
inline constexpr bool is_pointer = std::is_pointer_v<T>;
template <class T>
inline constexpr bool is_pointer<std::shared_ptr<T>> = true;

/// Whether a value is, or has among its parts, a pointer, which is ordered by the address.
template <class T>
constexpr bool holds_pointer() {
    using namespace wire::detail;
    if constexpr (is_vector<T> || is_array<T> || is_optional<T> || is_set<T>)
        return holds_pointer<typename T::value_type>();
    else if constexpr (is_map<T>)
        return holds_pointer<typename T::key_type>() || holds_pointer<typename T::mapped_type>();
    else if constexpr (is_tuple<T>)
        return []<std::size_t... I>(std::index_sequence<I...>) {
            return (false || ... || holds_pointer<std::tuple_element_t<I, T>>());
        }(std::make_index_sequence<std::tuple_size_v<T>>{});
    else
        return is_pointer<T>;
}

template <class T>
concept unordered_crdt = !std::totally_ordered<T> && merges<T>();

template <class T>
struct element_check {
    static_assert(!holds_pointer<T>(),
                  "a pointer is no element, key or value: it is ordered by its "
                  "address, which differs everywhere; store what it points to");
    static_assert(!std::is_floating_point_v<T>,
                  "a floating-point number is no element, key or value, since NaN is not equal to "
                  "itself: store an integer, or a struct that holds the number");
    static_assert(!unordered_crdt<T>,
                  "this container holds plain values and cannot merge CRDTs: take crdt::g_map<K, "
                  "L>, crdt::or_map<K, C> to erase keys, or stream::windowed<L> to expire them");
    static_assert(std::totally_ordered<T> || std::is_floating_point_v<T> || unordered_crdt<T>,
                  "this element, key or value has no order: add to its type `friend auto "
                  "operator<=>(const T&, const T&) = default;`");
    static_assert(std::regular<T> || !std::totally_ordered<T>,
                  "an element, key or value can be copied and has a default constructor");
    using type = T;
};

/// T, once it is sure that it may be an element.
template <class T>
using checked = typename element_check<T>::type;

} // namespace joinery::crdt::detail
