// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/lattice.hpp"

#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>

namespace joinery::stream::detail {

/// Whether a copy of a T is sure to compile and to share nothing with it: numbers, lattices, and
/// containers, tuples and aggregates of them. std::copyable does not say that: it holds for a
/// vector of unique_ptr, and for a shared_ptr. `Depth` ends the search in a recursive type.
template <class T, int Depth = 8>
constexpr bool is_plain_value();

/// Initialises a member of an aggregate, if that is a plain value.
template <int Depth, std::size_t>
struct plain_member {
    template <class T>
        requires(is_plain_value<T, Depth>())
    operator T() const;
    template <class T>
        requires(!is_plain_value<T, Depth>())
    operator T() const = delete;
};

// Each of its first members is plain, and no other follows.
template <class T, int Depth, std::size_t... Is>
constexpr bool has_plain_members(std::index_sequence<Is...>) {
    if constexpr (sizeof...(Is) > 32 || !requires { T{plain_member<Depth, Is>{}...}; })
        return false;
    else if constexpr (requires { T{plain_member<Depth, Is>{}..., {}}; })
        return has_plain_members<T, Depth>(std::make_index_sequence<sizeof...(Is) + 1>());
    else
        return true;
}

template <class T, int Depth, std::size_t... Is>
constexpr bool has_plain_elements(std::index_sequence<Is...>) {
    return (is_plain_value<std::remove_const_t<std::tuple_element_t<Is, T>>, Depth>() && ...);
}

template <class T, int Depth>
constexpr bool is_plain_value() {
    // Pointers, iterators and views may point into the value, and their copies then do too.
    if constexpr (Depth == 0 || !std::is_copy_constructible_v<T> || std::is_union_v<T> ||
                  requires { typename T::iterator_category; })
        return false;
    else if constexpr (!std::is_class_v<T>)
        return std::is_arithmetic_v<T> || std::is_enum_v<T>;
    else if constexpr (requires { typename T::rep; }) // std::chrono
        return std::is_trivially_copyable_v<T>;
    else if constexpr (requires { std::tuple_size<T>::value; })
        if constexpr (std::is_aggregate_v<T> && requires { typename T::value_type; })
            return is_plain_value<typename T::value_type, Depth - 1>(); // std::array
        else
            return has_plain_elements<T, Depth - 1>(
                std::make_index_sequence<std::tuple_size_v<T>>());
    else if constexpr (std::is_aggregate_v<T>)
        return has_plain_members<T, Depth - 1>(std::index_sequence<>());
    else if constexpr (crdt::join_semilattice<T>)
        return true;
    else if constexpr (std::is_trivially_copyable_v<T> && requires { typename T::pointer; })
        return false;
    else if constexpr (requires { typename T::value_type; })
        return is_plain_value<std::remove_const_t<typename T::value_type>, Depth - 1>();
    else
        return false;
}

} // namespace joinery::stream::detail
