// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/hex.hpp"
#include "../../notation.hpp"

#include <cstddef>
#include <string>
#include <string_view>

// Characters of names and values, without a locale.
namespace joinery::stream::detail {

constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }
constexpr char lower_case(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; }
constexpr bool is_letter(char c) { return lower_case(c) >= 'a' && lower_case(c) <= 'z'; }
constexpr bool is_space(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

/// The bytes of the space that `text` begins with, or 0. No-break and thin spaces count.
constexpr std::size_t leading_space(std::string_view text) {
    if (text.empty() || is_digit(text[0])) return 0;
    if (is_space(text[0])) return 1;
    if (text.starts_with("\xC2\xA0")) return 2;
    return text.starts_with("\xE2\x80\xAF") || text.starts_with("\xE2\x80\x89") ? 3 : 0;
}

constexpr std::string_view without_spaces(std::string_view text) {
    while (const std::size_t bytes = leading_space(text)) text.remove_prefix(bytes);
    while (!text.empty() && !is_digit(text.back())) {
        const std::size_t bytes = is_space(text.back()) ? 1 : text.ends_with("\xC2\xA0") ? 2 : 0;
        if (bytes == 0) break;
        text.remove_suffix(bytes);
    }
    return text;
}

constexpr bool equal_but_for_case(std::string_view a, std::string_view b) {
    if (a.size() != b.size()) return false;
    for (std::size_t i = 0; i < a.size(); ++i)
        if (lower_case(a[i]) != lower_case(b[i])) return false;
    return true;
}

/// Appends a text in quotes to a message: on one line, and cut behind about 60 bytes.
inline void append_quoted(std::string& to, std::string_view text) {
    std::size_t shown = text.size() < 60 ? text.size() : 60;
    while (shown < text.size() && shown < 63 && (text[shown] & 0xC0) == 0x80) ++shown;
    to += '"';
    for (const char c : text.substr(0, shown)) {
        if ((c & 0xE0) != 0 && c != 0x7F) {
            to += c;
        } else {
            to += "\\x" + containers::to_hex(static_cast<unsigned char>(c), 2);
        }
    }
    to += shown < text.size() ? "...\"" : "\"";
}

/// Throws `field "name": "value" cause`.
[[noreturn, gnu::noinline]] inline void refuse_value(std::string_view name, std::string_view value,
                                                     const char* cause) {
    std::string what;
    if (!name.empty()) {
        what += "field ";
        append_quoted(what, name);
        what += ": ";
    }
    append_quoted(what, value);
    what += ' ';
    what += cause;
    throw bad_field(what);
}

} // namespace joinery::stream::detail
