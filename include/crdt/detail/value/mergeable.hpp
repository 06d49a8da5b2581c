// SPDX-License-Identifier: Apache-2.0
#pragma once

// Whether a type is a CRDT, and the compiler's message if it is not.

#include "../../../wire/fields.hpp"

#include <concepts>
#include <string>
#include <type_traits>

namespace joinery::crdt::detail {

using wire::detail::has_merge;

/// Whether crdt::merge compiles for it.
template <class L>
constexpr bool merges() {
    if constexpr (wire::reflected<L>)
        return []<class... Field>(wire::fields<Field...>) {
            return (merges<typename Field::template type<L>>() && ...);
        }(wire::fields_of<L>{});
    else
        return has_merge<L>;
}

/// Whether crdt::equal compiles for it.
template <class L>
constexpr bool compares() {
    if constexpr (wire::reflected<L> && !std::equality_comparable<L>)
        return []<class... Field>(wire::fields<Field...>) {
            return (compares<typename Field::template type<L>>() && ...);
        }(wire::fields_of<L>{});
    else
        return std::equality_comparable<L>;
}

/// The first field of a struct that is no CRDT, such as `basket.count`.
template <class L>
constexpr std::string plain_field() {
    std::string path;
    if constexpr (wire::reflected<L>) {
        wire::for_each_field<L>([&]<class Field>(Field) {
            using type = typename Field::template type<L>;
            if (!path.empty() || merges<type>()) return;
            path = Field::name();
            if constexpr (wire::detail::plain_struct<type>) path += "." + plain_field<type>();
        });
    } else {
        path = wire::detail::member_name<L, 0>; // else it would be a plain struct
    }
    return path;
}

template <class L>
constexpr std::string why_no_crdt() {
    constexpr bool is_struct = std::is_class_v<L> && std::is_aggregate_v<L> &&
                               !std::is_empty_v<L> && !wire::detail::is_array<L>;
    if constexpr (!is_struct && !wire::reflected<L>)
        return "this type is no CRDT: put a plain value into a register, such as "
               "crdt::lww_register<T>. A struct of CRDTs has only public fields and no "
               "constructor. A CRDT of your own needs `bool merge(const T&)`";
    else if constexpr (!wire::reflected<L> && requires { L{wire::detail::any_crdt{}}; })
        return "this struct of CRDTs has its own encoding, so name its fields with "
               "BOOST_HANA_DEFINE_STRUCT, or give it `bool merge(const T&)`";
    else
        return "the field `" + plain_field<L>() +
               "` of this struct is no CRDT: put a plain value into a register, such as "
               "crdt::lww_register<T>";
}

// A computed message is C++26. g++ 16 and clang 22 have it in C++23 too.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions"
/// True, if it compiles.
template <class L>
constexpr bool refuse_unless_crdt() {
    if constexpr (!merges<L>()) static_assert(false, why_no_crdt<L>());
    return true;
}
#pragma GCC diagnostic pop

} // namespace joinery::crdt::detail
