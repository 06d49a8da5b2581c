// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/system/http_parser.hpp"

#include <boost/property_tree/ptree.hpp>
#include <boost/version.hpp>

// Before 1.76 the parser includes <boost/bind.hpp>, which puts _1 into the global namespace, where
// it collides with std::placeholders in users' programs. So the parser alone gets that name.
#if BOOST_VERSION < 107600 && !defined(BOOST_BIND_HPP_INCLUDED)
#include <boost/bind/bind.hpp>
namespace boost::property_tree::json_parser::detail {
using boost::placeholders::_1;
} // namespace boost::property_tree::json_parser::detail
#define BOOST_BIND_HPP_INCLUDED
#include <boost/property_tree/json_parser.hpp>
#undef BOOST_BIND_HPP_INCLUDED
#else
#include <boost/property_tree/json_parser.hpp>
#endif

#include <cstddef>
#include <cstdint>
#include <sstream>
#include <string>
#include <string_view>

/// etcd's JSON: numbers of 64 bits are strings, keys and values are base64, and what is zero or
/// false is left out.
namespace joinery::extras::detail::etcd {

using json = boost::property_tree::ptree;

/// The parser recurses for each level and allocates for each element, so both are limited.
inline bool is_within_limits(std::string_view text) {
    constexpr int max_depth = 32, max_elements = 100'000;
    int depth = 0, elements = 0;
    bool is_quoted = false;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const char each = text[i];
        if (each == '"') is_quoted = !is_quoted;
        if (each == '\\') ++i;
        if (is_quoted) continue;
        const bool opens = each == '{' || each == '[';
        if (opens) ++depth;
        if (each == '}' || each == ']') --depth;
        if (opens || each == ',') ++elements;
        if (depth < 0 || depth > max_depth || elements > max_elements) return false;
    }
    return true;
}

/// Empty if the text is not JSON.
inline json parse(const std::string& text) {
    json made;
    if (!is_within_limits(text)) return made;
    try {
        std::istringstream in(text);
        boost::property_tree::read_json(in, made);
    } catch (const boost::property_tree::json_parser_error&) {
        made.clear();
    }
    return made;
}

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
