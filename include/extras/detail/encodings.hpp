// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/text.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// The code units of a text: UTF-8 or Windows-1252, UTF-16, or UTF-32.
struct code_units {
    std::size_t width = 1; ///< bytes
    bool big_endian = false;

    std::uint32_t at(std::string_view bytes, std::size_t first) const {
        std::uint32_t unit = 0;
        for (std::size_t i = 0; i < width; ++i)
            unit = unit << 8U |
                   static_cast<unsigned char>(bytes[first + (big_endian ? i : width - 1 - i)]);
        return unit;
    }
};

inline void append_utf8(std::string& to, std::uint32_t code) {
    if (code < 0x80) return to.push_back(static_cast<char>(code));
    unsigned rest = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    to += static_cast<char>(0xff80U >> rest | code >> (6 * rest));
    while (rest-- > 0) to += static_cast<char>(0x80U | (code >> (6 * rest) & 0x3fU));
}

/// Moves UTF-16 or UTF-32 to UTF-8, and leaves an incomplete character in `from`. Returns false if
/// a unit was no character: it has become U+FFFD.
inline bool transcode(code_units units, std::string& from, std::string& to) {
    bool valid = true;
    std::size_t at = 0;
    for (; at + units.width <= from.size(); at += units.width) {
        std::uint32_t code = units.at(from, at);
        if (units.width == 2 && code >= 0xd800 && code < 0xdc00) {
            if (at + 4 > from.size()) break;
            if (const std::uint32_t low = units.at(from, at + 2); low >= 0xdc00 && low < 0xe000) {
                code = 0x10000 + ((code - 0xd800) << 10U) + (low - 0xdc00);
                at += 2;
            }
        }
        const bool character = code < 0xd800 || (code >= 0xe000 && code <= 0x10ffff);
        append_utf8(to, character ? code : 0xfffd);
        valid = valid && character;
    }
    from.erase(0, at);
    return valid;
}

/// Windows-1252, which has all letters of Latin-1, as UTF-8. Its five free bytes become controls.
inline std::string from_windows_1252(std::string_view bytes) {
    static constexpr std::array<std::uint32_t, 32> from_0x80{
        0x20ac, 0x81,   0x201a, 0x192,  0x201e, 0x2026, 0x2020, 0x2021, 0x2c6,  0x2030, 0x160,
        0x2039, 0x152,  0x8d,   0x17d,  0x8f,   0x90,   0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
        0x2013, 0x2014, 0x2dc,  0x2122, 0x161,  0x203a, 0x153,  0x9d,   0x17e,  0x178};
    std::string text;
    for (const char each : bytes) {
        const auto byte = static_cast<unsigned char>(each);
        append_utf8(text, byte - 0x80U < from_0x80.size() ? from_0x80[byte - 0x80U] : byte);
    }
    return text;
}

/// How many bytes at the start are whole characters of UTF-8.
inline std::size_t utf8_prefix(std::string_view bytes) {
    std::size_t at = 0;
    while (at < bytes.size()) {
        std::array<std::uint64_t, 4> words{};
        for (; at + sizeof words <= bytes.size(); at += sizeof words) {
            std::memcpy(words.data(), bytes.data() + at, sizeof words);
            if (((words[0] | words[1] | words[2] | words[3]) & 0x8080808080808080U) != 0) break;
        }
        for (const std::size_t until = at + sizeof words; at < until && at < bytes.size();) {
            const std::size_t length = wire::character_length(bytes.substr(at));
            if (length == 0) return at;
            at += length;
        }
    }
    return at;
}

} // namespace joinery::extras::detail
