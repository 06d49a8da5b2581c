// SPDX-License-Identifier: Apache-2.0
#pragma once

// The names and contents of objects, as in docs/internals/store-formats.md, and what servers send.

#include "../../../containers/hex.hpp"
#include "../../../storage/key_value_types.hpp"

#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail::s3 {

inline bool is_plain(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
}
inline std::string escaped(char mark, char c) {
    return mark + containers::to_hex({&c, 1}, containers::upper_hex_digits);
}
/// The one encoding that a signature allows. libcurl 7.88 signs a URL as it is given.
inline std::string url_encoded(std::string_view text, bool is_path) {
    std::string made;
    for (const char c : text)
        made +=
            is_plain(c) || c == '~' || (is_path && c == '/') ? std::string(1, c) : escaped('%', c);
    return made;
}

/// What begins the names of the keys that begin with `prefix`, and no others: the spelling of a
/// byte depends only on those before it. Many servers keep names as paths, so no segment is empty,
/// begins with a dot, exceeds 255 bytes, or is the folder in which SeaweedFS hides old versions.
inline std::string spelled(std::string_view prefix) {
    std::string made;
    std::size_t segment = 0;
    for (const char c : prefix) {
        if (made.size() - segment >= 240) segment = (made += "!-/").size();
        const bool is_first = made.size() == segment;
        if (c == '/' && !is_first && !made.ends_with(".versions"))
            segment = (made += c).size();
        else if (is_plain(c) && !(c == '.' && is_first))
            made += c;
        else
            made += escaped('!', c);
    }
    return made;
}
/// No folder ends in the last mark, so no object is the folder of another.
inline std::string name_of_key(std::string_view key) { return spelled(key) + '!'; }

/// Nothing if no key has that name.
inline std::optional<std::string> key_of_name(std::string_view name) {
    std::string key;
    for (std::size_t i = 0; i + 1 < name.size(); ++i) {
        unsigned char byte = 0;
        if (name[i] != '!') {
            key += name[i];
            continue;
        }
        if (i + 3 < name.size() && name[i + 1] != '-') {
            std::from_chars(&name[i + 1], &name[i + 3], byte, 16);
            key += static_cast<char>(byte);
        }
        i += 2;
    }
    return name_of_key(key) == name ? std::optional(key) : std::nullopt;
}

inline constexpr std::string_view magic = "JKV1";
inline constexpr std::size_t head_size = 12;
inline constexpr std::size_t max_value = std::size_t{16} << 20U;

/// An ETag repeats with the content, so the content begins with the version.
inline std::string object_of(storage::version version, std::string_view value) {
    std::string made(magic);
    for (unsigned i = 0; i < 8; ++i) made += static_cast<char>(version.token >> (8 * i));
    made += value;
    return made;
}
/// Its token is 0 if this is no object of ours.
inline storage::version version_of(std::string_view object) {
    storage::version found;
    if (object.size() >= head_size && object.starts_with(magic))
        for (std::size_t i = head_size; i-- > magic.size();)
            found.token = found.token << 8U | static_cast<unsigned char>(object[i]);
    return found;
}

/// The text of the next element `tag`, with `xml` moved behind it. Text never has a raw `<`.
inline std::optional<std::string_view> next_element(std::string_view& xml, const std::string& tag) {
    const std::size_t begin = xml.find('<' + tag + '>');
    const std::size_t end = xml.find("</" + tag + '>', begin);
    if (end == std::string_view::npos) return {};
    const std::string_view text = xml.substr(0, end).substr(begin + tag.size() + 2);
    xml.remove_prefix(end);
    return text;
}
inline std::string_view element(std::string_view xml, const std::string& tag) {
    return next_element(xml, tag).value_or("");
}
/// Resolves references to ASCII characters. Others stay: no name of ours has them.
inline std::string xml_text(std::string_view text) {
    static constexpr std::pair<std::string_view, char> named[] = {
        {"&amp", '&'}, {"&lt", '<'}, {"&gt", '>'}, {"&quot", '"'}, {"&apos", '\''}};
    std::string made;
    while (!text.empty()) {
        const std::size_t end = text[0] == '&' ? text.substr(0, 10).find(';') : 0;
        const std::string_view reference = text.substr(0, end == std::string_view::npos ? 0 : end);
        int code = 0;
        for (const auto& [name, c] : named)
            if (reference == name) code = static_cast<unsigned char>(c);
        if (const bool is_hex = reference.starts_with("&#x"); reference.starts_with("&#"))
            std::from_chars(&text[is_hex ? 3 : 2], &text[end], code, is_hex ? 16 : 10);
        const bool is_known = code > 0 && code < 128;
        made += is_known ? static_cast<char>(code) : text[0];
        text.remove_prefix(is_known ? end + 1 : 1);
    }
    return made;
}

/// A member of a flat JSON object. Empty unless it is a string whose escapes are visible ASCII.
inline std::string json_member(std::string_view json, const std::string& name) {
    std::size_t at = json.find('"' + name + '"');
    if (at != json.npos) at = json.find_first_not_of(": \t\r\n", at + name.size() + 2);
    if (at == json.npos || json[at] != '"') return {};
    std::string made;
    while (++at < json.size() && json[at] != '"') {
        if (json[at] != '\\') {
            made += json[at];
        } else if (json.substr(++at, 1).find_first_of("\"\\/") == 0) {
            made += json[at];
        } else {
            int code = 0;
            if (at + 5 < json.size() && json[at] == 'u')
                std::from_chars(&json[at + 1], &json[at + 5], code, 16);
            if (code <= ' ' || code >= 127) return {};
            made += static_cast<char>(code);
            at += 4;
        }
    }
    return at < json.size() ? made : "";
}
/// As in 2030-01-31T23:59:59Z.
inline std::optional<std::chrono::sys_seconds> utc_time(const std::string& text) {
    int year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0;
    const int count = std::sscanf(text.c_str(), "%4d-%2d-%2dT%2d:%2d:%2d", &year, &month, &day,
                                  &hour, &minute, &second);
    const auto date = std::chrono::year(year) / month / day;
    if (count != 6 || !date.ok()) return std::nullopt;
    return std::chrono::sys_days(date) + std::chrono::seconds(hour * 3600 + minute * 60 + second);
}

struct listing {
    std::vector<std::string> names;
    std::string next;        ///< empty after the last page
    std::size_t fitting = 0; ///< the first so many objects make a page of about 16 MiB
};
/// Nothing unless this is a whole answer to ListObjectsV2 that says whether and how it goes on.
inline std::optional<listing> parse_listing(std::string_view xml) {
    const std::string_view is_truncated = element(xml, "IsTruncated");
    listing made;
    if (is_truncated == "true") made.next = xml_text(element(xml, "NextContinuationToken"));
    if (made.next.empty() && is_truncated != "false") return {};
    if (xml.find("</ListBucketResult>") == std::string_view::npos) return {};
    for (std::uint64_t bytes = 0; const auto object = next_element(xml, "Contents");) {
        if (bytes < max_value) ++made.fitting;
        const std::string_view digits = element(*object, "Size");
        std::uint32_t size = 0;
        std::from_chars(digits.data(), digits.data() + digits.size(), size);
        bytes += size;
        made.names.push_back(xml_text(element(*object, "Key")));
        if (made.names.back().empty()) return {};
    }
    if (xml.find("<Contents") != std::string_view::npos) return {};
    return made;
}

} // namespace joinery::extras::detail::s3
