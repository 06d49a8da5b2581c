// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

namespace joinery::wire {

/// The most bytes that a varint has.
inline constexpr std::size_t max_varint = 10;

/// Writes LEB128 in its shortest form, and returns its length. Precondition: there is room.
inline std::size_t store_varint(std::byte* out, std::uint64_t value) {
    std::size_t n = 0;
    for (; value >= 0x80U; value >>= 7U) out[n++] = static_cast<std::byte>(value | 0x80U);
    out[n++] = static_cast<std::byte>(value);
    return n;
}

/// The number that stands for a signed one in a varint: small magnitudes are short.
constexpr std::uint64_t zigzag(std::int64_t value) {
    return (static_cast<std::uint64_t>(value) << 1U) ^ (value < 0 ? ~std::uint64_t{0} : 0);
}

} // namespace joinery::wire
