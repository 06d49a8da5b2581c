// SPDX-License-Identifier: Apache-2.0
#pragma once

// Whether a type is a CRDT, and the compiler's message if it is not.

#include "../../../wire/fields.hpp"

#include <concepts>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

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

/// The first field of a struct that is no CRDT, such as `basket.count`. Empty if there is none.
template <class L>
constexpr std::string plain_field() {
    namespace traits = wire::detail;
    std::string path;
    const auto look_at = [&]<class Type>(std::string_view name) {
        if constexpr (!merges<Type>()) {
            if (!path.empty()) return;
            path = name;
            if constexpr (!wire::reflected<Type> && requires { Type{traits::any_crdt{}}; })
                if (const auto inner = plain_field<Type>(); !inner.empty()) path += "." + inner;
        }
    };
    if constexpr (wire::reflected<L>) {
        wire::for_each_field<L>([&]<class Field>(Field) {
            look_at.template operator()<typename Field::template type<L>>(Field::name());
        });
    } else if constexpr (traits::bound_by_member<L> && !traits::describes_itself<L>) {
        [&]<std::size_t... I>(std::index_sequence<I...>) {
            (look_at.template operator()<traits::member_type<L, I>>(traits::member_name<L, I>),
             ...);
        }(std::make_index_sequence<traits::member_count<L>>{});
    }
    return path;
}

template <class L>
constexpr std::string why_no_crdt() {
    if (const std::string field = plain_field<L>(); !field.empty())
        return "the field `" + field +
               "` of this struct is no CRDT: put a plain value into a register, such as "
               "crdt::lww_register<T>";
    return "this type is no CRDT. A plain value goes into a register, such as "
           "crdt::lww_register<T>. A CRDT of your own needs `bool merge(const T&)`. A struct of "
           "CRDTs must name its fields with BOOST_HANA_DEFINE_STRUCT if it has a constructor, a "
           "base, private or local members, std::tuple_size, or a function `save` or `serialize`";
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
