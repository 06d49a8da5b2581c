// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../wire/text.hpp"

#include <array>
#include <bit>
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

inline constexpr std::size_t utf8_chunk = 64;

/// Whether each of utf8_chunk bytes may follow the three before it in UTF-8.
inline bool continues_utf8(const unsigned char* bytes) {
    using lanes = unsigned char __attribute__((vector_size(16)));
    const auto load = [](const unsigned char* from) {
        lanes some;
        std::memcpy(&some, from, sizeof some);
        return some;
    };
    const auto none = [](auto some) {
        const auto halves = std::bit_cast<std::array<std::uint64_t, 2>>(some);
        return (halves[0] | halves[1]) == 0;
    };
    const lanes all =
        load(bytes - 3) | load(bytes) | load(bytes + 16) | load(bytes + 32) | load(bytes + 48);
    if (none(all & 0x80)) return true;
    decltype(all == 0) wrong{};
    for (const unsigned char* at = bytes; at != bytes + utf8_chunk; at += sizeof(lanes)) {
        const lanes byte = load(at);
        const lanes last = load(at - 1);
        const auto within = (last >= 0xc0) | (load(at - 2) >= 0xe0) | (load(at - 3) >= 0xf0);
        wrong |= within ^ ((byte & 0xc0) == 0x80);
        wrong |= ((byte & 0xfe) == 0xc0) | (byte >= 0xf5);
        // Longer forms than needed, surrogates, and what is beyond U+10FFFF.
        wrong |= ((last == 0xe0) & (byte < 0xa0)) | ((last == 0xed) & (byte >= 0xa0));
        wrong |= ((last == 0xf0) & (byte < 0x90)) | ((last == 0xf4) & (byte >= 0x90));
    }
    return none(wrong);
}

/// How many bytes at the start are whole characters of UTF-8.
inline std::size_t utf8_prefix(std::string_view text) {
    std::size_t at = 0;
    const auto go_to = [&](std::size_t until) {
        for (std::size_t length = 1; at < until && length != 0; at += length)
            length = wire::character_length(text.substr(at));
        return at >= until;
    };
    if (!go_to(3)) return at;
    const auto* bytes = reinterpret_cast<const unsigned char*>(text.data());
    while (at + utf8_chunk <= text.size() && continues_utf8(bytes + at)) at += utf8_chunk;
    // The last chunk may end within a character.
    for (--at; (bytes[at] & 0xc0U) == 0x80;) --at;
    go_to(text.size());
    return at;
}

} // namespace joinery::extras::detail
