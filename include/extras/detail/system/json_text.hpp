// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/hex.hpp"
#include "text.hpp"

#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// A JSON string, with its quotes. Each byte that is not UTF-8 becomes U+FFFD.
inline std::string json_string(std::string_view text) {
    std::string safe = "\"";
    for_each_character(text, [&](std::string_view each) {
        if (each == "\"" || each == "\\") safe += '\\';
        if (each.empty())
            safe += "\\ufffd";
        else if (static_cast<unsigned char>(each[0]) < 0x20)
            safe += "\\u00" + containers::to_hex(each);
        else
            safe += each;
    });
    return safe + "\"";
}

/// `json_of` returns the JSON text of an element.
template <class Range, class F>
std::string json_array(const Range& all, F json_of, const char* separator = ", ") {
    std::string text;
    for (const auto& each : all) text.append(text.empty() ? "" : separator).append(json_of(each));
    return "[" + text + "]";
}

/// Writes a JSON object on one line, with its members in the order of the calls.
class json_object {
public:
    json_object& string(std::string_view key, std::string_view value) {
        return raw(key, json_string(value));
    }
    json_object& number(std::string_view key, auto value) {
        return raw(key, std::to_string(value));
    }
    json_object& flag(std::string_view key, bool value) {
        return raw(key, value ? "true" : "false");
    }
    /// For a value that is JSON text already.
    json_object& raw(std::string_view key, std::string_view json) {
        return append(", " + json_string(key).append(": ").append(json));
    }
    /// Adds the members() of another object.
    json_object& append(std::string_view others) {
        members_ += others;
        return *this;
    }

    /// Without braces, each after a comma.
    const std::string& members() const { return members_; }
    std::string text() const { return members_.empty() ? "{}" : "{" + members_.substr(2) + "}"; }

private:
    std::string members_;
};

} // namespace joinery::extras::detail
