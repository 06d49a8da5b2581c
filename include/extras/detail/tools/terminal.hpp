// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/hex.hpp"
#include "../system/text.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// Unicode's Bidi_Control characters, which reorder the text around them.
inline bool is_bidi_control(std::uint32_t code) {
    return code == 0x61c || code == 0x200e || code == 0x200f ||
           (code >= 0x202a && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

/// Escapes what JSON leaves as it is, and a terminal obeys: DEL, the C1 and bidirectional controls.
inline std::string for_terminal(std::string_view json) {
    std::string safe;
    for_each_character(json, [&](std::string_view each) {
        std::uint32_t code = 0, mask = each.size() == 1 ? 0x7fU : 0x7fU >> each.size();
        for (const char byte : each) {
            code = code << 6U | (static_cast<unsigned char>(byte) & mask);
            mask = 0x3f;
        }
        if (wire::is_control(each) || is_bidi_control(code))
            safe += "\\u" + containers::to_hex(code, 4);
        else
            safe += each;
    });
    return safe;
}

/// The same for any text, such as a member's name.
inline std::string safe_line(std::string_view text) { return for_terminal(printable(text)); }

} // namespace joinery::extras::detail
