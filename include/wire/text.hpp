// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/endian.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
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

namespace detail {

inline constexpr std::uint64_t each_byte = 0x0101010101010101U;

/// How many bytes of `text` come before the first marked one. marks_of(eight bytes, the first of
/// them the least significant) sets the high bit of that byte, and of none before it.
template <class Marks>
std::size_t length_before_mark(std::string_view text, Marks marks_of) {
    const auto* const bytes = reinterpret_cast<const std::byte*>(text.data());
    if (text.size() < 8) {
        std::size_t at = 0;
        while (at < text.size() &&
               (marks_of(std::to_integer<std::uint64_t>(bytes[at])) & 0x80U) == 0)
            ++at;
        return at;
    }
    const std::size_t last = text.size() - 8;
    for (std::size_t at = 0;; at = (std::min)(at + 8, last)) {
        const std::uint64_t marks =
            marks_of(load_le<std::uint64_t>(bytes + at)) & each_byte * 0x80U;
        if (marks != 0) return at + static_cast<std::size_t>(std::countr_zero(marks)) / 8;
        if (at == last) return text.size();
    }
}

} // namespace detail

/// How many bytes at the start of `text` can stand between quotation marks as they are: printable
/// ASCII other than the quotation mark and the backslash.
inline std::size_t plain_length(std::string_view text) {
    // Only a marked byte borrows from the next one, or carries into it.
    return detail::length_before_mark(text, [](std::uint64_t bytes) {
        using detail::each_byte;
        const std::uint64_t unprintable = (bytes - each_byte * ' ') | (bytes + each_byte);
        const std::uint64_t quotes = (bytes ^ each_byte * '"') - each_byte;
        const std::uint64_t backslashes = (bytes ^ each_byte * '\\') - each_byte;
        return unprintable | quotes | backslashes;
    });
}

/// How many bytes at the start of `text` are whole characters of UTF-8.
inline std::size_t valid_length(std::string_view text) {
    std::string_view rest = text;
    while (!rest.empty()) {
        const bool is_ascii = static_cast<unsigned char>(rest[0]) < 0x80;
        const std::size_t length =
            is_ascii ? detail::length_before_mark(rest, [](std::uint64_t bytes) { return bytes; })
                     : character_length(rest);
        if (length == 0) break;
        rest.remove_prefix(length);
    }
    return text.size() - rest.size();
}

/// Whether a character, or a byte that begins none, is for a terminal and not for a reader.
constexpr bool is_control(std::string_view character) {
    const auto first = static_cast<unsigned char>(character.empty() ? 0 : character[0]);
    return first < 0x20 || first == 0x7f ||
           (character.size() == 2 && first == 0xc2 &&
            static_cast<unsigned char>(character[1]) < 0xa0);
}

} // namespace joinery::wire
