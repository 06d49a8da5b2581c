// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <string_view>
#include <type_traits>
#include <utility>

namespace joinery::wire {

namespace detail {

/// The name of an enumerator as the compiler spells it in the signature of enumerator(); empty for
/// a value without a name, which is spelled as a cast.
constexpr std::string_view enumerator_in(std::string_view text) {
    text = text.substr(text.find("Value = ") + 8);
    text = text.substr(0, text.find_first_of(";]"));
    if (text.starts_with('(')) return {};
    return text.substr(text.rfind(':') + 1);
}

template <auto Value>
constexpr std::string_view enumerator() {
    return enumerator_in(__PRETTY_FUNCTION__);
}

template <class Enum, std::size_t... I>
constexpr auto enumerators(std::index_sequence<I...>) {
    return std::array{enumerator<static_cast<Enum>(I)>()...};
}

} // namespace detail

/// The name of an enumerator from 0 to 63 as it stands in the program; empty for any other value.
template <class Enum>
    requires std::is_enum_v<Enum> && (!std::is_convertible_v<Enum, int>)
constexpr std::string_view name_of(Enum value) {
    constexpr auto names = detail::enumerators<Enum>(std::make_index_sequence<64>{});
    const auto at = static_cast<std::size_t>(value);
    return at < names.size() ? names[at] : std::string_view{};
}

} // namespace joinery::wire
