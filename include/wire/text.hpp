// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string_view>

namespace joinery::wire {

/// The length of the character of UTF-8 that `text` begins with; 0: it begins with none.
constexpr std::size_t character_length(std::string_view text) {
    const auto byte = [&](std::size_t i) {
        return i < text.size() ? static_cast<unsigned char>(text[i]) : 0U;
    };
    const unsigned first = byte(0);
    if (first < 0x80) return text.empty() ? 0 : 1;
    const std::size_t length = first >= 0xf0 ? 4 : (first >= 0xe0 ? 3 : 2);
    if (first < 0xc2 || first > 0xf4) return 0;
    for (std::size_t i = 1; i < length; ++i)
        if ((byte(i) & 0xc0U) != 0x80) return 0;
    const unsigned second = byte(1);
    const bool is_short = (first == 0xe0 && second < 0xa0) || (first == 0xf0 && second < 0x90);
    const bool is_beyond = (first == 0xed && second > 0x9f) || (first == 0xf4 && second > 0x8f);
    return is_short || is_beyond ? 0 : length;
}

/// Whether a character, or a byte that begins none, is for a terminal and not for a reader.
constexpr bool is_control(std::string_view character) {
    const auto first = static_cast<unsigned char>(character.empty() ? 0 : character[0]);
    return first < 0x20 || first == 0x7f ||
           (character.size() == 2 && first == 0xc2 &&
            static_cast<unsigned char>(character[1]) < 0xa0);
}

} // namespace joinery::wire
