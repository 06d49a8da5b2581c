// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "shared/language.hpp"

#include <array>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "archive.hpp"

namespace joinery::wire {

/// A type with its own codec: `void write(writer&) const` and `void read(reader&)`, where read
/// calls reader::fail for every value that breaks an invariant. Precondition: at least one byte.
template <class T>
concept native = requires(const T& c, T& t, writer& w, reader& r) {
    c.write(w);
    t.read(r);
};

namespace detail {

#if defined(__SIZEOF_INT128__)
__extension__ using signed_wide = __int128;
__extension__ using unsigned_wide = unsigned __int128;
/// An integer of 128 bits, which the standard library counts as one in gnu++23 only.
template <class T>
concept wide_integer = std::same_as<T, signed_wide> || std::same_as<T, unsigned_wide>;
#else
template <class T>
concept wide_integer = false;
#endif

template <class T>
inline constexpr bool is_signed = std::is_signed_v<T>;
#if defined(__SIZEOF_INT128__)
template <>
inline constexpr bool is_signed<signed_wide> = true;
#endif

template <class T>
concept integer = std::integral<T> || wide_integer<T>;

/// What stands with its full width in a column.
template <class T>
concept column_type = integer<T> && !std::same_as<T, bool>;

template <class T>
concept byte_type = sizeof(T) == 1 && (column_type<T> || std::same_as<T, std::byte>);

/// The bits of a number: -0.0 is 0.0, and all NaN are one. They are looked at as integers, so that
/// no compiler flag about floating point removes the checks.
template <std::floating_point T>
constexpr auto canonical_bits(T value) {
    static_assert(sizeof(T) == 4 || sizeof(T) == 8, "long double differs by platform");
    using bits_t = std::conditional_t<sizeof(T) == 4, std::uint32_t, std::uint64_t>;
    constexpr auto not_a_number =
        sizeof(T) == 4 ? bits_t{0x7fc00000U} : static_cast<bits_t>(0x7ff8000000000000U);
    constexpr auto infinity =
        sizeof(T) == 4 ? bits_t{0x7f800000U} : static_cast<bits_t>(0x7ff0000000000000U);
    const auto bits = std::bit_cast<bits_t>(value);
    const auto size = static_cast<bits_t>(bits & (~bits_t{0} >> 1U));
    if (size == 0) return bits_t{0};
    return size > infinity ? not_a_number : bits;
}

template <class T>
inline constexpr bool is_string = false;
template <class Traits, class Alloc>
inline constexpr bool is_string<std::basic_string<char, Traits, Alloc>> = true;

template <class T>
inline constexpr bool is_vector = false;
template <class T, class Alloc>
inline constexpr bool is_vector<std::vector<T, Alloc>> = true;

template <class T>
inline constexpr bool is_array = false;
template <class T, std::size_t N>
inline constexpr bool is_array<std::array<T, N>> = true;

template <class T>
inline constexpr bool is_tuple = false;
template <class A, class B>
inline constexpr bool is_tuple<std::pair<A, B>> = true;
template <class... T>
inline constexpr bool is_tuple<std::tuple<T...>> = true;

template <class T>
inline constexpr bool is_optional = false;
template <class T>
inline constexpr bool is_optional<std::optional<T>> = true;

template <class T>
inline constexpr bool is_variant = false;
template <class... T>
inline constexpr bool is_variant<std::variant<T...>> = true;

template <class T>
inline constexpr bool is_map = false;
template <class K, class V, class C, class A>
inline constexpr bool is_map<std::map<K, V, C, A>> = true;

template <class T>
inline constexpr bool is_set = false;
template <class K, class C, class A>
inline constexpr bool is_set<std::set<K, C, A>> = true;

template <class T>
inline constexpr bool is_multimap = false;
template <class K, class V, class C, class A>
inline constexpr bool is_multimap<std::multimap<K, V, C, A>> = true;

template <class T>
inline constexpr bool is_unordered = requires {
    typename T::hasher;
    typename T::key_equal;
};

/// The fewest bytes that a value of T takes; 0 only for types that have a single value.
template <class T>
constexpr std::size_t min_bytes() {
    if constexpr (std::floating_point<T>) {
        return sizeof(T);
    } else if constexpr (is_array<T>) {
        using element = typename T::value_type;
        constexpr std::size_t each = column_type<element> ? sizeof(element) : min_bytes<element>();
        return std::tuple_size_v<T> * each;
    } else if constexpr (is_tuple<T>) {
        return []<std::size_t... I>(std::index_sequence<I...>) {
            return (std::size_t{0} + ... + min_bytes<std::tuple_element_t<I, T>>());
        }(std::make_index_sequence<std::tuple_size_v<T>>{});
    } else {
        return 1;
    }
}

} // namespace detail
} // namespace joinery::wire
