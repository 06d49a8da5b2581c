// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include <boost/hana/concept/struct.hpp>

#include "../schema.hpp"
#include "plain_struct.hpp"
#include "traits.hpp"

namespace joinery::wire::detail {

// The kind of a type is what its bytes look like to a program that knows another version of it. Two
// types of one kind can read each other's bytes: a struct with one member more, an integer that was
// widened, an enumeration for its integer. Where integers stand with their full width, in columns,
// each width is a kind.

template <class T>
constexpr std::uint32_t kind_of();

/// The kind of what stands in a column, as elements of vectors and sets do.
template <class T>
constexpr std::uint32_t column_kind() {
    if constexpr (wide_integer<T>)
        return fnv1a(is_signed<T> ? "i128" : "u128");
    else if constexpr (column_type<T>)
        return fnv1a(scalar_name<T>());
    else
        return kind_of<T>();
}

template <class Tuple, bool Column>
constexpr std::uint32_t combine_kinds(std::uint32_t hash) {
    return [hash]<std::size_t... I>(std::index_sequence<I...>) {
        [[maybe_unused]] std::uint32_t h = hash;
        ((h = fnv1a_combine(h, Column ? column_kind<std::tuple_element_t<I, Tuple>>()
                                      : kind_of<std::tuple_element_t<I, Tuple>>())),
         ...);
        return h;
    }(std::make_index_sequence<std::tuple_size_v<Tuple>>{});
}

/// A type with a codec of its own is told by its name and parameters. It says `widens` if the
/// integers among them have no fixed width in its bytes.
template <class T>
constexpr std::uint32_t kind_named(std::string_view name) {
    std::uint32_t hash = fnv1a(name);
    if constexpr (requires { T::schema_major; })
        if (T::schema_major != 1)
            hash = fnv1a_combine(hash, static_cast<std::uint32_t>(T::schema_major));
    if constexpr (requires { typename T::schema_parameters; })
        hash = combine_kinds<typename T::schema_parameters, !requires { T::widens; }>(hash);
    return hash;
}

template <class T>
constexpr std::uint32_t kind_of() {
    if constexpr (boost::hana::Struct<T>::value && !native<T>) {
        return fnv1a("struct");
    } else if constexpr (std::is_enum_v<T>) {
        return kind_of<std::underlying_type_t<T>>();
    } else if constexpr (column_type<T> && sizeof(T) > 1) {
        return fnv1a(is_signed<T> ? "integer" : "unsigned");
    } else if constexpr (std::is_arithmetic_v<T>) {
        return fnv1a(scalar_name<T>());
    } else if constexpr (is_string<T>) {
        return fnv1a("string");
    } else if constexpr (is_vector<T>) {
        return fnv1a_combine(fnv1a("list"), column_kind<typename T::value_type>());
    } else if constexpr (is_array<T>) {
        const auto length = static_cast<std::uint32_t>(std::tuple_size_v<T>);
        return fnv1a_combine(fnv1a_combine(fnv1a("array"), length),
                             column_kind<typename T::value_type>());
    } else if constexpr (is_tuple<T>) {
        return combine_kinds<T, false>(fnv1a("tuple"));
    } else if constexpr (is_optional<T>) {
        return fnv1a_combine(fnv1a("optional"), kind_of<typename T::value_type>());
    } else if constexpr (is_variant<T>) {
        return fnv1a("variant");
    } else if constexpr (is_map<T>) {
        return combine_kinds<std::tuple<typename T::key_type, typename T::mapped_type>, false>(
            fnv1a("map"));
    } else if constexpr (is_set<T>) {
        return fnv1a_combine(fnv1a("set"), kind_of<typename T::key_type>());
    } else if constexpr (named_schema<T>) {
        return kind_named<T>(T::schema_name);
    } else {
        return kind_named<T>("struct");
    }
}

} // namespace joinery::wire::detail
