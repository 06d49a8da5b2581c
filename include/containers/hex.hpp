// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace joinery::containers {

inline constexpr std::string_view hex_digits = "0123456789abcdef";
inline constexpr std::string_view upper_hex_digits = "0123456789ABCDEF";

/// Two digits for each byte.
inline std::string to_hex(std::span<const std::byte> bytes, std::string_view digits = hex_digits) {
    std::string text;
    text.reserve(2 * bytes.size());
    for (const std::byte each : bytes) {
        text += digits[std::to_integer<unsigned>(each) >> 4U];
        text += digits[std::to_integer<unsigned>(each) & 15U];
    }
    return text;
}
inline std::string to_hex(std::string_view bytes, std::string_view digits = hex_digits) {
    return to_hex(std::as_bytes(std::span(bytes.data(), bytes.size())), digits);
}

/// The last `width` digits of a number, padded with zeros, so that the texts sort as the numbers.
inline std::string to_hex(std::uint64_t number, std::size_t width = 16) {
    std::string text(width, '0');
    for (std::size_t i = width; i-- != 0; number >>= 4U)
        text[i] = hex_digits[static_cast<unsigned>(number & 15U)];
    return text;
}

} // namespace joinery::containers
