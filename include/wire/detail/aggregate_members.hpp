// SPDX-License-Identifier: Apache-2.0
#pragma once

// The members of an aggregate, and their names, as the compiler knows them.

#include "shared/language.hpp"

#include <cstddef>
#include <memory>
#include <string_view>
#include <type_traits>
#include <utility>

namespace joinery::wire::detail {

// Packs of structured bindings are C++26. g++ 16 and clang 22 have them in C++23 too. A struct with
// members both of its own and in a base cannot be bound, so no member is ever left out.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions"
template <std::size_t I>
struct member_at {
    template <class T>
    constexpr auto& operator()(T& object) const {
        auto& [... members] = object;
        return members...[I];
    }
};

template <class T>
auto count_members(T& object) {
    [[maybe_unused]] auto& [... members] = object;
    return std::integral_constant<std::size_t, sizeof...(members)>{};
}
#pragma GCC diagnostic pop

template <class T>
inline constexpr std::size_t member_count =
    decltype(detail::count_members(std::declval<T&>()))::value;

template <class T, std::size_t I>
using member_type = std::remove_cvref_t<decltype(member_at<I>{}(std::declval<T&>()))>;

/// Room for a T that is never constructed, so that the addresses of its members are constants.
template <class T>
union unconstructed {
    char nothing = 0;
    T value;
    constexpr ~unconstructed() {} // NOLINT(modernize-use-equals-default): that would be deleted
};
template <class T>
inline constexpr unconstructed<T> room_for{};

/// The compiler spells the address of a member with its name last: `[Address = &x.value.items]`.
template <auto Address>
consteval auto name_at() {
    std::string_view signature = __PRETTY_FUNCTION__;
    signature = signature.substr(0, signature.find_last_not_of(")]") + 1);
    return signature.substr(signature.find_last_of(".:") + 1);
}

template <class T, std::size_t I>
inline constexpr std::string_view member_name =
    name_at<std::addressof(member_at<I>{}(room_for<T>.value))>();

struct spelling_sample {
    int first;
    int second_2;
};
static_assert(member_name<spelling_sample, 0> == "first" &&
                  member_name<spelling_sample, 1> == "second_2",
              "stored bytes depend on the names of fields, which this compiler does not tell: take "
              "g++ 16 or clang 22");

} // namespace joinery::wire::detail
