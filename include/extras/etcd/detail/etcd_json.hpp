// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/system/http_parser.hpp"
#include "../../detail/system/json_tree.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

/// etcd's JSON: numbers of 64 bits are strings, keys and values are base64, and what is zero or
/// false is left out.
namespace joinery::extras::detail::etcd {

using json = json_tree;

/// What is at a path such as "header.revision"; empty if there is nothing.
inline const json& child(const json& in, const char* path) {
    static const json none;
    const auto found = in.get_child_optional(path);
    return found ? *found : none;
}
inline const json& last(const json& list) { return list.empty() ? list : list.back().second; }
inline const std::string& text(const json& in, const char* path) { return child(in, path).data(); }
inline std::uint64_t number(const json& in, const char* path) {
    return whole_number(text(in, path)).value_or(0);
}

// cereal's base64 reads a global std::string, so it crashes in the constructor of a static object.
inline constexpr std::string_view digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

inline std::string encode(std::string_view bytes) {
    std::string made;
    for (std::size_t i = 0; i < bytes.size(); i += 3) {
        std::uint32_t three = 0;
        for (std::size_t j = 0; j < 3; ++j)
            three = three << 8U |
                    (i + j < bytes.size() ? static_cast<unsigned char>(bytes[i + j]) : 0U);
        for (std::size_t j = 0; j < 4; ++j)
            made += i + j > bytes.size() ? '=' : digits[three >> (18 - 6 * j) & 63U];
    }
    return made;
}

inline std::string decode(std::string_view text) {
    std::string made;
    std::uint32_t bits = 0;
    int count = 0;
    for (const char each : text) {
        const auto digit = digits.find(each);
        if (digit == std::string_view::npos) break;
        bits = bits << 6U | static_cast<std::uint32_t>(digit);
        count += 6;
        if (count < 8) continue;
        count -= 8;
        made += static_cast<char>(bits >> static_cast<unsigned>(count) & 255U);
    }
    return made;
}

} // namespace joinery::extras::detail::etcd
