// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>

namespace joinery::containers {

/// The fields that a structured binding of a struct has. A struct that gains a field keeps its
/// bindings by listing the earlier ones:
///
///     template <>
///     struct std::tuple_size<point> : containers::bindings<&point::x, &point::y> {};
///
/// Its namespace says `using containers::get;`, and it needs no std::tuple_element.
template <auto... Fields>
struct bindings : std::integral_constant<std::size_t, sizeof...(Fields)> {
    static constexpr std::tuple<decltype(Fields)...> bound_fields{Fields...};
};

template <class T>
concept has_bindings =
    std::is_same_v<T, std::remove_cv_t<T>> && requires { std::tuple_size<T>::bound_fields; };

template <std::size_t I, class T>
    requires has_bindings<std::remove_cvref_t<T>>
constexpr auto&& get(T&& of) {
    return std::forward<T>(of).*std::get<I>(std::tuple_size<std::remove_cvref_t<T>>::bound_fields);
}

} // namespace joinery::containers

template <std::size_t I, joinery::containers::has_bindings T>
struct std::tuple_element<I, T>
    : std::remove_reference<decltype(joinery::containers::get<I>(std::declval<T&>()))> {};
