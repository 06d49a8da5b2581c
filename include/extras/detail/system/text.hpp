// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/text.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

inline constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

/// Without the byte-order mark that some editors put before UTF-8.
constexpr std::string_view without_mark(std::string_view text) {
    return text.substr(text.starts_with(utf8_mark) ? utf8_mark.size() : 0);
}

/// An ASCII letter in lower case.
constexpr char folded(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; }

/// Calls f(character) for each one, with an empty one for a byte that is none.
template <class F>
void for_each_character(std::string_view text, F f) {
    while (!text.empty()) {
        const std::size_t length = wire::character_length(text);
        f(text.substr(0, length));
        text.remove_prefix(length == 0 ? 1 : length);
    }
}

/// Sanitizes untrusted text for a terminal or a log: one line without control characters.
inline std::string printable(std::string_view text) {
    std::string safe;
    for_each_character(text,
                       [&](std::string_view each) { safe += wire::is_control(each) ? "?" : each; });
    return safe;
}

} // namespace joinery::extras::detail
