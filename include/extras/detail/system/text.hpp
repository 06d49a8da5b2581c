// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/text.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// Calls f(character) for each one, with an empty one for a byte that is none.
template <class F>
void for_each_character(std::string_view text, F f) {
    while (!text.empty()) {
        const std::size_t length = wire::character_length(text);
        f(text.substr(0, length));
        text.remove_prefix(length == 0 ? 1 : length);
    }
}

/// Text that others have chosen, for a terminal or a log: one line without control characters.
inline std::string printable(std::string_view text) {
    std::string safe;
    for_each_character(text,
                       [&](std::string_view each) { safe += wire::is_control(each) ? "?" : each; });
    return safe;
}

/// The same as a string of JSON, with its quotes.
inline std::string json_string(std::string_view text) {
    constexpr std::string_view digits = "0123456789abcdef";
    std::string safe = "\"";
    for_each_character(text, [&](std::string_view each) {
        const auto first = each.empty() ? 0U : static_cast<unsigned char>(each[0]);
        if (each.empty()) {
            safe += "\\ufffd";
        } else if (each == "\"" || each == "\\") {
            safe += "\\" + std::string(each);
        } else if (first < 0x20) {
            safe += "\\u00";
            safe += digits[first >> 4U];
            safe += digits[first & 15U];
        } else {
            safe += each;
        }
    });
    return safe + "\"";
}

/// Members of a JSON object that follow others.
inline std::string json_flag(std::string_view key, bool value) {
    return ", \"" + std::string(key) + (value ? "\": true" : "\": false");
}
inline std::string json_number(std::string_view key, std::uint64_t value) {
    return ", \"" + std::string(key) + "\": " + std::to_string(value);
}

} // namespace joinery::extras::detail
