// SPDX-License-Identifier: Apache-2.0
#pragma once

// Reads the JSON answer of a server.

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
#include <sstream>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

using json_tree = boost::property_tree::ptree;

/// The parser recurses for each level and allocates for each element, so both are limited.
inline bool is_within_json_limits(std::string_view text) {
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
inline json_tree parse_json(const std::string& text) {
    json_tree made;
    if (!is_within_json_limits(text)) return made;
    try {
        std::istringstream in(text);
        boost::property_tree::read_json(in, made);
    } catch (const boost::property_tree::json_parser_error&) {
        made.clear();
    }
    return made;
}

} // namespace joinery::extras::detail
