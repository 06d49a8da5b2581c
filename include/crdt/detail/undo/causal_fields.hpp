// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/fields.hpp"
#include "../causal/causal.hpp"

#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// A tuple of references to the causal values in a state, however deep in structs they lie.
template <class S>
auto causal_fields(S& state) {
    using type = std::remove_const_t<S>;
    if constexpr (causal_type<type>)
        return std::tie(state);
    else if constexpr (wire::reflected<type>)
        return [&]<class... Field>(wire::fields<Field...>) {
            return std::tuple_cat(causal_fields(Field::get(state))...);
        }(wire::fields_of<type>{});
    else
        return std::tuple<>();
}
template <class S>
using causal_fields_of = decltype(causal_fields(std::declval<S&>()));
template <class S>
inline constexpr std::size_t causal_field_count = std::tuple_size_v<causal_fields_of<S>>;
template <class S>
inline constexpr bool has_causal_field = causal_field_count<S> != 0;

/// Calls f(index) for each causal value of a state; `index` is a constant.
template <class S, class F>
void for_each_field_index(F f) {
    [&]<std::size_t... I>(std::index_sequence<I...>) {
        (f(std::integral_constant<std::size_t, I>{}), ...);
    }(std::make_index_sequence<causal_field_count<S>>{});
}

} // namespace joinery::crdt::detail
