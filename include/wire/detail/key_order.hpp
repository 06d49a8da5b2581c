// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <functional>
#include <type_traits>

#include "structs_in.hpp"
#include "zero.hpp"

namespace joinery::wire::detail {

// Keys and elements ascend in their type's order. Where that differs by machine or by program,
// another one holds on the wire, so that equal values have equal bytes everywhere: char is signed
// there, as on x86, and keys with room for unknown members ascend by their bytes.

inline constexpr bool char_is_signed = std::is_signed_v<char>;

/// Whether the order of T depends on the sign of char. std::string compares unsigned bytes.
template <class T>
constexpr bool ordered_by_char() {
    if constexpr (std::same_as<T, char>)
        return true;
    else if constexpr (is_vector<T> || is_array<T> || is_optional<T>)
        return ordered_by_char<typename T::value_type>();
    else if constexpr (is_set<T>)
        return ordered_by_char<typename T::key_type>();
    else if constexpr (is_map<T>)
        return ordered_by_char<typename T::key_type>() ||
               ordered_by_char<typename T::mapped_type>();
    else if constexpr (is_tuple<T>)
        return []<std::size_t... I>(std::index_sequence<I...>) {
            return (false || ... || ordered_by_char<std::tuple_element_t<I, T>>());
        }(std::make_index_sequence<std::tuple_size_v<T>>{});
    else
        return false;
}

/// The order of a machine whose char is signed.
struct signed_char_less {
    template <class T>
    bool operator()(const T& a, const T& b) const {
        if constexpr (std::same_as<T, char>) {
            return static_cast<signed char>(a) < static_cast<signed char>(b);
        } else if constexpr (!ordered_by_char<T>()) {
            return a < b;
        } else if constexpr (is_optional<T>) {
            return b.has_value() && (!a.has_value() || (*this)(*a, *b));
        } else if constexpr (is_tuple<T>) {
            return member_less<0>(a, b);
        } else {
            return std::lexicographical_compare(a.begin(), a.end(), b.begin(), b.end(), *this);
        }
    }

private:
    template <std::size_t I, class T>
    bool member_less(const T& a, const T& b) const {
        if constexpr (I == std::tuple_size_v<T>) {
            return false;
        } else {
            if ((*this)(std::get<I>(a), std::get<I>(b))) return true;
            return !(*this)(std::get<I>(b), std::get<I>(a)) && member_less<I + 1>(a, b);
        }
    }
};

/// Whether a key has room for unknown members: two versions of a program order them differently.
template <class Key>
constexpr bool ordered_by_bytes() {
    return []<class... Struct>(types<Struct...>) {
        return (false || ... || has_room_for_unknown<Struct>());
    }(structs_in<Key>{});
}

/// The order of the canonical bytes.
struct bytes_less {
    template <class T>
    bool operator()(const T& a, const T& b) const {
        writer x, y;
        put(x, a);
        put(y, b);
        return std::lexicographical_compare(x.bytes().begin(), x.bytes().end(), y.bytes().begin(),
                                            y.bytes().end());
    }
};

/// What orders the keys of a standard container or of a CRDT on the wire; `Less` orders them in
/// memory.
template <class Key, class Less = std::less<Key>>
using wire_less =
    std::conditional_t<ordered_by_bytes<Key>(), bytes_less,
                       std::conditional_t<!char_is_signed && std::same_as<Less, std::less<Key>> &&
                                              ordered_by_char<Key>(),
                                          signed_char_less, Less>>;

/// Calls f(item) for the items of a sorted container, in the order of the wire; key_of(item) is the
/// key. Cost: one pass, but where the two orders differ.
template <class Key, class Less = std::less<Key>, class Items, class KeyOf, class F>
void in_wire_order(const Items& items, KeyOf key_of, F f) {
    if constexpr (std::same_as<wire_less<Key, Less>, Less>) {
        for (const auto& item : items) f(item);
    } else {
        std::vector<const std::remove_cvref_t<decltype(*items.begin())>*> sorted;
        for (const auto& item : items) sorted.push_back(&item);
        std::sort(sorted.begin(), sorted.end(), [&](const auto* a, const auto* b) {
            return wire_less<Key, Less>{}(key_of(*a), key_of(*b));
        });
        for (const auto* item : sorted) f(*item);
    }
}

} // namespace joinery::wire::detail
