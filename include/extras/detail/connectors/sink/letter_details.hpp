// SPDX-License-Identifier: Apache-2.0
#pragma once

// The key and the headers of a dead letter, as values of a sink.

#include "../../../../containers/hex.hpp"
#include "../../../../stream/dead_letter.hpp"
#include "../../system/json_text.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string>

namespace joinery::extras::detail {

inline std::optional<std::span<const std::byte>> key_as_bytes(const stream::dead_letter& letter) {
    if (!letter.key) return std::nullopt;
    return std::as_bytes(std::span(*letter.key));
}

/// A JSON array with a pair for each header: its name, and its value in hex digits.
inline std::string headers_as_json(const stream::dead_letter& letter) {
    return json_array(letter.headers, [](const auto& header) {
        return '[' + json_string(header.first) + ", \"" +
               containers::to_hex(header.second, containers::upper_hex_digits) + "\"]";
    });
}

} // namespace joinery::extras::detail
