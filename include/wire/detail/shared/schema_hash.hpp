// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <concepts>
#include <cstdint>
#include <type_traits>

#include "../../hash.hpp"
#include "../structs_in.hpp"

namespace joinery::wire {

namespace detail {

/// Of a type in a schema, where a struct is told by its place among all of them.
template <class T, class... Struct>
constexpr std::uint64_t part_hash(types<Struct...> all) {
    std::uint64_t hash = kind_of<T>();
    if constexpr (reflected<T>) {
        std::uint64_t place = 0;
        (void)(... || (++place, std::same_as<T, Struct>));
        return mix(hash, place);
    } else if constexpr (integer<T> || std::is_enum_v<T>) {
        return mix(hash, sizeof(T));
    } else {
        [&]<class... P>(types<P...>) {
            ((hash = mix(hash, part_hash<P>(all))), ...);
        }(typename parts<T>::type{});
        return hash;
    }
}

template <class T, class Structs, class... F>
constexpr std::uint64_t members_hash(Structs all, fields<F...>) {
    std::uint64_t hash = sizeof...(F);
    ((hash = mix(hash, mix(F::wire_id, part_hash<typename F::template type<T>>(all)))), ...);
    return hash;
}

template <class T, class... Struct>
constexpr std::uint64_t hash_of_schema(types<Struct...> all) {
    std::uint64_t hash = part_hash<T>(all);
    ((hash = mix(hash, members_hash<Struct>(all, fields_by_id<Struct>{}))), ...);
    return hash;
}

} // namespace detail

/// Tells programs apart that know different members, alternatives or ranges of anything in T,
/// whatever the order of declaration.
template <class T>
inline constexpr std::uint64_t schema_hash = detail::hash_of_schema<T>(detail::structs_in<T>{});

} // namespace joinery::wire
