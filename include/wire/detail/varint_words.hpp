// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

// The first eight bytes of a long varint as one word. Every stamp is such a varint.
namespace joinery::wire::detail {

/// The bit of each byte that says that another byte follows.
inline constexpr std::uint64_t continuation_bits = 0x8080808080808080U;
/// How many bits of the value those eight bytes hold.
inline constexpr unsigned bits_per_word = 56;

/// The low 56 bits of a value, seven to a byte.
constexpr std::uint64_t spread_septets(std::uint64_t value) {
    value = (value & 0x000000000fffffffU) | (value << 4U & 0x0fffffff00000000U);
    value = (value & 0x00003fff00003fffU) | (value << 2U & 0x3fff00003fff0000U);
    return (value & 0x007f007f007f007fU) | (value << 1U & 0x7f007f007f007f00U);
}

/// The inverse: the seven low bits of each byte, side by side.
constexpr std::uint64_t gather_septets(std::uint64_t word) {
    word = (word & 0x007f007f007f007fU) | (word & 0x7f007f007f007f00U) >> 1U;
    word = (word & 0x00003fff00003fffU) | (word & 0x3fff00003fff0000U) >> 2U;
    return (word & 0x000000000fffffffU) | (word & 0x0fffffff00000000U) >> 4U;
}

} // namespace joinery::wire::detail
