// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../entries/short_form.hpp"

#include <concepts>
#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>

namespace joinery::crdt {

/// What may be an element, a key or a register's value: regular, ordered and encodable. Floating
/// point is left out: NaN is not equal to itself, and -0.0 equals 0.0 with other bytes.
template <class T>
concept element = std::regular<T> && std::totally_ordered<T> && !std::is_floating_point_v<T>;

namespace detail {

/// The bytes of a value in a column, where integers have their full width.
template <class T>
std::size_t column_bytes(const T& value) {
    if constexpr (wire::detail::integer<T>)
        return sizeof(T);
    else
        return nested_size(value);
}

/// Whether equal values have equal bytes for certain. A type of one's own may have an == that looks
/// past something, such as the case of letters.
template <class T>
constexpr bool one_spelling() {
    using namespace wire::detail;
    if constexpr (integer<T> || std::floating_point<T> || std::is_enum_v<T> || is_string<T>)
        return true;
    else if constexpr (is_vector<T> || is_array<T> || is_optional<T> || is_set<T>)
        return one_spelling<typename T::value_type>();
    else if constexpr (is_map<T>)
        return one_spelling<typename T::key_type>() && one_spelling<typename T::mapped_type>();
    else if constexpr (is_tuple<T>)
        return []<std::size_t... I>(std::index_sequence<I...>) {
            return (true && ... && one_spelling<std::tuple_element_t<I, T>>());
        }(std::make_index_sequence<std::tuple_size_v<T>>{});
    else
        return false;
}

/// Whether `a` has lesser canonical bytes than `b`, which equals it.
template <class T>
bool spelled_before(const T& a, const T& b) {
    if constexpr (one_spelling<T>()) {
        return false;
    } else {
        return wire::detail::compare(wire::encode_nested(a), wire::encode_nested(b)) < 0;
    }
}
/// Whether two equal values have equal bytes.
template <class T>
bool spelled_alike(const T& a, const T& b) {
    return one_spelling<T>() || wire::encode_nested(a) == wire::encode_nested(b);
}

/// Last tie-break everywhere: lexicographic order of the canonical bytes.
template <class T>
std::strong_ordering compare_bytes(const T& a, const T& b) {
    if (a == b) return std::strong_ordering::equal;
    return wire::detail::compare(wire::encode_nested(a), wire::encode_nested(b));
}
/// The same with what this program does not know of the two values.
template <class T>
std::strong_ordering compare_bytes(const T& a, const T& b, const wire::members_beside<T>& of_a,
                                   const wire::members_beside<T>& of_b) {
    if (a == b && of_a == of_b) return std::strong_ordering::equal;
    wire::writer x, y;
    wire::put(x, a, of_a);
    wire::put(y, b, of_b);
    return wire::detail::compare(x.bytes(), y.bytes());
}

} // namespace detail
} // namespace joinery::crdt
