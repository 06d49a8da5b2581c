// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <type_traits>
#include <utility>

#include "../fields.hpp"

namespace joinery::wire::detail {

/// Can initialise any member or base that has a value, so that they can be counted. Where it
/// cannot, as for an empty one, the members after it are not counted either.
struct any_member {
    template <class M>
        requires(!std::is_empty_v<M>)
    operator M() const;
};

/// Whether an aggregate takes N initialisers.
template <class T, std::size_t N>
inline constexpr bool has_members = []<std::size_t... I>(std::index_sequence<I...>) {
    return requires { T{(static_cast<void>(I), any_member{})...}; };
}(std::make_index_sequence<N>{});

/// The initialisers that a member takes: a C array one for each element.
template <class M>
constexpr std::size_t initialisers() {
    if constexpr (std::is_array_v<M>)
        return std::extent_v<M> * initialisers<std::remove_extent_t<M>>();
    else
        return 1;
}

/// Whether the macro names every member. True where they cannot be counted, and for a struct that
/// says `static constexpr bool has_local_members = true`.
template <class T>
constexpr bool names_all_members() {
    if constexpr (!std::is_aggregate_v<T> || requires { T::has_local_members; }) {
        return true;
    } else {
        return []<class... F>(fields<F...>) {
            return !has_members<T, (std::size_t{1} + ... +
                                    initialisers<typename F::template type<T>>())>;
        }(fields_of<T>{});
    }
}

} // namespace joinery::wire::detail
