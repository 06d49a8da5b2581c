// SPDX-License-Identifier: Apache-2.0
#pragma once

// Tells Boost.Hana the fields of a struct of CRDTs, as BOOST_HANA_DEFINE_STRUCT would.

#include "aggregate_members.hpp"
#include "archive.hpp"
#include "traits.hpp"

#include <concepts>
#include <cstddef>
#include <type_traits>
#include <utility>

#include <boost/hana/accessors.hpp>
#include <boost/hana/pair.hpp>
#include <boost/hana/string.hpp>
#include <boost/hana/tuple.hpp>

namespace joinery::crdt {
struct report;
} // namespace joinery::crdt

namespace joinery::wire::detail {

/// A type with a `merge` of its own.
template <class T>
concept has_merge = requires(T& a, const T& b) {
    { a.merge(b) } -> std::same_as<bool>;
} || requires(T& a, const T& b, crdt::report* found) {
    { a.merge(b, found) } -> std::same_as<bool>;
};

/// Initialises a CRDT, and through brace elision an aggregate that begins with one.
struct any_crdt {
    template <has_merge T>
    operator T() const;
};

/// Whether CRDTs initialise all of an aggregate, with no member left over.
template <class T, class... Crdt>
constexpr bool has_only_crdts() {
    if constexpr (requires { T{Crdt{}..., any_crdt{}}; })
        return has_only_crdts<T, Crdt..., any_crdt>();
    else
        return sizeof...(Crdt) != 0 && !requires { T{Crdt{}..., {}}; };
}

/// The compiler remembers what it has found for each of these.
enum class lookup { at_first_use, at_encoding };

/// An archive for which argument-dependent lookup finds a program's cereal functions: beside its
/// type, or in the namespace of one of `Neighbour`.
template <lookup When, class... Neighbour>
struct cereal_probe : cereal::detail::OutputArchiveBase {
    using is_saving = std::true_type;
    using is_loading = std::false_type;
    void operator()(auto&&...);
    operator writer&() const;
};

template <class T, class Archive, class... Version>
concept has_cereal_function =
    requires(Archive& a, T& t, Version... v) { cereal::access::member_serialize(a, t, v...); } ||
    requires(Archive& a, T& t, Version... v) { cereal::access::member_save(a, t, v...); } ||
    requires(Archive& a, T& t, Version... v) { cereal::access::member_save_minimal(a, t, v...); } ||
    requires(Archive& a, T& t, Version... v) { CEREAL_SERIALIZE_FUNCTION_NAME(a, t, v...); } ||
    requires(Archive& a, T& t, Version... v) { CEREAL_SAVE_FUNCTION_NAME(a, t, v...); } ||
    requires(Archive& a, T& t, Version... v) { CEREAL_SAVE_MINIMAL_FUNCTION_NAME(a, t, v...); };

template <class T, lookup When, class Probe = cereal_probe<When, cereal::access, reader>>
concept has_cereal = has_cereal_function<T, Probe> || has_cereal_function<T, Probe, unsigned>;

/// An aggregate whose structured bindings are its members. Those of a tuple are what `get` says.
template <class T>
concept bound_by_member = std::is_class_v<T> && requires { sizeof(T); } && std::is_aggregate_v<T> &&
                          !requires { std::tuple_size<T>::value; };

/// A struct that says itself what its fields are.
template <class T>
concept names_fields =
    requires { typename T::hana_accessors_impl; } || requires { T::has_local_members; };

/// The same, or how it is encoded or merged.
template <class T>
concept describes_itself =
    names_fields<T> || native<T> || has_merge<T> || requires(T& a, const T& b) { a.merge(b); };

/// A struct of CRDTs that needs no macro. A struct with a plain value is not one, so its bytes are
/// what its cereal functions say, wherever those are declared.
template <class T>
concept adaptable = bound_by_member<T> && !describes_itself<T> && has_only_crdts<T>() &&
                    !has_cereal<T, lookup::at_first_use>;

/// Such a struct, unless the program has given it to BOOST_HANA_ADAPT_STRUCT.
template <class T>
concept plain_struct = requires { typename boost::hana::accessors_impl<T>::is_plain_struct; };

template <class T, std::size_t I, std::size_t... Letter>
constexpr auto accessor(std::index_sequence<Letter...>) {
    return boost::hana::make_pair(boost::hana::string<member_name<T, I>[Letter]...>{},
                                  member_at<I>{});
}

template <class T, std::size_t... I>
constexpr auto accessors(std::index_sequence<I...>) {
    return boost::hana::make_tuple(
        detail::accessor<T, I>(std::make_index_sequence<member_name<T, I>.size()>{})...);
}

} // namespace joinery::wire::detail

template <class T>
struct boost::hana::accessors_impl<T, boost::hana::when<joinery::wire::detail::adaptable<T>>> {
    using is_plain_struct = void;

    static constexpr auto apply() {
        namespace detail = joinery::wire::detail;
        return detail::accessors<T>(std::make_index_sequence<detail::member_count<T>>{});
    }
};
