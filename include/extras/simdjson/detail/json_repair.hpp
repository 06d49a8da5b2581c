// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <charconv>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

// Values that common writers put into JSON, although strict parsers refuse them.
namespace joinery::extras::detail {

/// Python's NaN, printf's inf, a number beyond a double, or nginx's 000 and -.
inline bool is_loose_number(std::string_view word) {
    if (word.find_first_not_of("+-.0123456789eE") == std::string_view::npos) return true;
    if (word.starts_with('-')) word.remove_prefix(1);
    return word == "NaN" || word == "Infinity" || word == "nan" || word == "inf";
}

/// The code unit of the \uXXXX with which the text begins.
inline std::optional<unsigned> escaped_unit(std::string_view text) {
    if (text.size() < 6 || !text.starts_with("\\u")) return std::nullopt;
    unsigned unit = 0;
    const char* const end = text.data() + 6;
    if (std::from_chars(text.data() + 2, end, unit, 16).ptr != end) return std::nullopt;
    return unit;
}

inline bool is_known_escape(std::string_view text) {
    return text.substr(1, 1).find_first_of(R"("\/bfnrt)") == 0 || escaped_unit(text).has_value();
}

/// Appends a valid form of the escape with which the text begins, and returns its length.
inline std::size_t repair_escape(std::string_view text, std::string& to) {
    const auto is_half = [](std::optional<unsigned> unit, unsigned first) {
        return unit && *unit >= first && *unit < first + 0x400;
    };
    std::size_t length = 2;
    if (const std::optional<unsigned> unit = escaped_unit(text)) {
        const bool is_pair = is_half(unit, 0xD800) && is_half(escaped_unit(text.substr(6)), 0xDC00);
        length = is_pair ? 12 : 6;
        if (!is_pair && (is_half(unit, 0xD800) || is_half(unit, 0xDC00))) text = "\\uFFFD";
    } else if (!is_known_escape(text)) {
        to += '\\';
        length = 1;
    }
    to += text.substr(0, length);
    return length;
}

/// Half a surrogate pair becomes U+FFFD. A tab and an unknown escape, such as \x22, become text.
inline std::string with_repaired_strings(std::string_view json) {
    std::string repaired;
    bool in_string = false;
    while (!json.empty()) {
        std::size_t length = 1;
        if (in_string && json[0] == '\\')
            length = repair_escape(json, repaired);
        else if (in_string && json[0] == '\t')
            repaired += "\\t";
        else
            repaired += json[0];
        in_string = in_string != (json[0] == '"');
        json.remove_prefix(length);
    }
    return repaired;
}

/// The first escape that neither JSON has nor nginx, which writes \xNN; empty if there is none.
inline std::string_view unknown_escape(std::string_view json) {
    for (std::size_t at = json.find('\\'); at != json.npos; at = json.find('\\', at + 2)) {
        const std::string_view escape = json.substr(at, 4);
        const bool is_hex = escape.size() == 4 && escape[1] == 'x' &&
                            escape.find_first_not_of("0123456789abcdefABCDEF", 2) == escape.npos;
        if (!is_hex && !is_known_escape(json.substr(at))) return escape.substr(0, 2);
    }
    return {};
}

/// Whether a string has an unknown escape beside a known one, as "C:\Users\new" does. Its writer
/// may escape nothing, and then the known one is text too.
inline bool has_doubtful_escape(std::string_view json) {
    bool has_known = false;
    bool has_unknown = false;
    for (std::size_t at = 0; at + 1 < json.size() && !(has_known && has_unknown); ++at) {
        if (json[at] == '"') has_known = has_unknown = false;
        if (json[at] != '\\') continue;
        (is_known_escape(json.substr(at)) ? has_known : has_unknown) = true;
        ++at;
    }
    return has_known && has_unknown;
}

} // namespace joinery::extras::detail
