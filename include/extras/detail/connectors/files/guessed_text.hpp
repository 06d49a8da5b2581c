// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/job_rules.hpp"
#include "file_form.hpp"
#include "utf8.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

// How the rules before v1_0 turn bytes into text. They guess the encoding, and the replays of
// stored jobs depend on each of these decisions.
namespace joinery::extras::detail {

constexpr bool guesses_encoding(stream::job_rules rules) { return rules < stream::job_rules::v1_0; }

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

/// A line or a field as these rules hand it out: as Windows-1252 if they guess and it is no UTF-8.
inline std::string text_under(stream::job_rules rules, std::string_view bytes) {
    return guesses_encoding(rules) && !is_utf8(bytes) ? from_windows_1252(bytes)
                                                      : std::string(bytes);
}

/// Whether UTF-8 has controls that texts do not have, which shows that an encoding was guessed
/// wrong.
inline bool has_odd_controls(std::string_view utf8) {
    unsigned before = 0;
    for (const char each : utf8) {
        const unsigned byte = static_cast<unsigned char>(each);
        const bool usual = (byte >= '\b' && byte <= '\r') || byte == 0x1a || byte == 0x1b;
        if ((byte < 0x20 && !usual) || byte == 0x7f || (before == 0xc2 && byte < 0xa0)) return true;
        before = byte;
    }
    return false;
}

/// Whether each line is UTF-8 or looks like Windows-1252.
inline bool is_narrow_text(std::string_view head) {
    if (head.size() == head_size) // its last character may be cut
        while (!head.empty() && static_cast<unsigned char>(head.back()) >= 0x80)
            head.remove_suffix(1);
    if (utf8_prefix(head) == head.size()) return true;
    while (!head.empty()) {
        const std::string_view line = head.substr(0, head.find_first_of("\r\n"));
        if (utf8_prefix(line) < line.size() && has_odd_controls(from_windows_1252(line)))
            return false;
        head.remove_prefix((std::min)(line.size() + 1, head.size()));
    }
    return true;
}

/// Without a byte-order mark, UTF-16 and UTF-32 show in the zero bytes of blanks, line ends and
/// ASCII.
inline bool looks_like(code_units units, std::string_view head) {
    std::size_t zeros = 0;
    std::size_t others = 0;
    for (std::size_t at = 0; at + units.width <= head.size(); at += units.width) {
        const std::uint32_t unit = units.at(head, at);
        zeros += unit < 0x100 ? 1 : 0;
        others += (unit & 0xffU) == 0 ? 1 : 0;
    }
    std::string rest(head);
    std::string text;
    return head.size() % units.width == 0 && zeros > others &&
           zeros * units.width * 10 >= head.size() && transcode(units, rest, text) &&
           !has_odd_controls(text);
}

/// `head` is the first head_size bytes of a file, or all of a shorter one.
inline file_form guess_form(std::string_view head) {
    constexpr std::array<code_units, 4> wide{{{4, false}, {4, true}, {2, false}, {2, true}}};
    if (const std::string_view name = container_of(head); !name.empty()) return {{}, name};
    for (const code_units units : wide) {
        if (head.size() < units.width || units.at(head, 0) != 0xfeff) continue;
        for (std::size_t at = 0; at + units.width <= head.size(); at += units.width)
            if (units.at(head, at) == 0) return {{}, "binary data"};
        return {units, {}};
    }
    if (head.find('\0') == std::string_view::npos)
        return {{}, is_narrow_text(head) ? "" : "binary data, or text in an unknown encoding"};
    for (const code_units units : wide)
        if (looks_like(units, head)) return {units, {}};
    return {{}, "zero bytes: binary data, or UTF-16 that needs a byte-order mark"};
}

/// The same for a file that may end within a character, or have zeros where a machine crashed.
inline file_form guess_growing_form(std::string_view head) {
    file_form form = guess_form(head);
    if (form.refusal.empty() || !container_of(head).empty()) return form;
    file_form even = guess_form(head.substr(0, head.size() / 4 * 4));
    if (even.units.width > 1) return even;
    const std::string_view line = head.substr(0, head.find('\n'));
    const bool is_text =
        !line.empty() && utf8_prefix(line) == line.size() && !has_odd_controls(line);
    return is_text ? file_form{} : form;
}

} // namespace joinery::extras::detail
