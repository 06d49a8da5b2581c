// SPDX-License-Identifier: Apache-2.0
// What a word is made of. The cluster and the sequential program share this file, so it includes
// nothing of Joinery.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <string_view>

namespace cluster {

inline constexpr std::size_t longest_word = 64; // bytes; a longer word counts as its beginning

namespace detail {

// A character of UTF-8, and how many bytes it has: 0 if no valid one begins there.
struct character {
    char32_t code = 0;
    std::size_t size = 0;
};

inline character character_at(std::string_view text, std::size_t at) {
    const auto byte = [&](std::size_t i) {
        return at + i < text.size() ? static_cast<unsigned char>(text[at + i]) : 0U;
    };
    const unsigned first = byte(0);
    if (first < 0x80U) return {first, at < text.size() ? 1U : 0U};
    if (first < 0xC0U || first >= 0xF8U) return {};
    constexpr std::array<char32_t, 5> least{0, 0, 0x80, 0x800, 0x10000};
    const std::size_t size = first < 0xE0U ? 2 : first < 0xF0U ? 3 : 4;
    char32_t code = first & (0x7FU >> size);
    for (std::size_t i = 1; i < size; ++i) {
        if ((byte(i) & 0xC0U) != 0x80U) return {};
        code = (code << 6U) | (byte(i) & 0x3FU);
    }
    const bool half_a_pair = code >= 0xD800U && code < 0xE000U;
    if (code < least[size] || code > 0x10FFFFU || half_a_pair) return {};
    return {code, size};
}

// Above ASCII all characters are letters but for these: spaces, punctuation, symbols, controls.
inline bool is_letter_beyond_ascii(char32_t code) {
    struct range {
        char32_t first, last;
    };
    constexpr std::array<range, 18> others{{
        {0x80, 0xA9},
        {0xAB, 0xB4},
        {0xB6, 0xB9},
        {0xBB, 0xBF},
        {0xD7, 0xD7},
        {0xF7, 0xF7},
        {0x60C, 0x60C},
        {0x61B, 0x61F},
        {0x964, 0x965},
        {0x2000, 0x2BFF},
        {0x3000, 0x3004},
        {0x3008, 0x3020},
        {0xE000, 0xF8FF},
        {0xFE00, 0xFE6F},
        {0xFEFF, 0xFF0F},
        {0xFF1A, 0xFF20},
        {0x1F000, 0x1FAFF},
        {0xE0000, 0x10FFFF},
    }};
    return std::none_of(others.begin(), others.end(),
                        [&](const range& each) { return each.first <= code && code <= each.last; });
}

} // namespace detail

// The path of a file as programs tell it: in one line, whatever its name is.
inline std::string told_path(std::string path) {
    for (char& each : path) {
        if (static_cast<unsigned char>(each) < 0x20U || each == 0x7F) each = '?';
    }
    return path;
}

// Bytes of the character at `at` if words are made of it, otherwise 0: a letter, an ASCII digit or
// an underscore.
inline std::size_t word_character_at(std::string_view text, std::size_t at) {
    if (at >= text.size()) return 0;
    const auto byte = static_cast<unsigned char>(text[at]);
    if (byte < 0x80U) {
        const unsigned lower = byte | 0x20U;
        return lower - 'a' < 26U || byte - unsigned{'0'} < 10U || byte == '_' ? 1 : 0;
    }
    const detail::character found = detail::character_at(text, at);
    return found.size != 0 && detail::is_letter_beyond_ascii(found.code) ? found.size : 0;
}

} // namespace cluster
