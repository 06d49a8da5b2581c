// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

// Most numbers and many times are digits alone, which need none of the rules of `decimal`.
namespace joinery::stream::detail {

/// `Count` characters, the first in the lowest byte.
template <std::size_t Count = 8>
std::uint64_t word_at(const char* text) {
    std::uint64_t word = 0;
    std::memcpy(&word, text, Count);
    return std::endian::native == std::endian::little ? word : __builtin_bswap64(word);
}
/// Eight characters less '0' each.
inline std::uint64_t eight_digits_at(const char* text) {
    return word_at(text) ^ 0x3030303030303030U;
}
constexpr bool are_digits(std::uint64_t eight) {
    return ((eight | (eight + 0x7676767676767676U)) & 0x8080808080808080U) == 0;
}
/// Joins neighbours to pairs, to fours and to all eight.
[[gnu::always_inline]] constexpr std::uint64_t value_of_digits(std::uint64_t eight) {
    eight = (eight * (10 << 8 | 1) >> 8U) & 0x00ff00ff00ff00ffU;
    eight = (eight * (100 << 16 | 1) >> 16U) & 0x0000ffff0000ffffU;
    return eight * (std::uint64_t{10'000} << 32U | 1U) >> 32U;
}

/// Returns whether the text is 1 to 16 digits and nothing else. Only then `value` has a meaning.
[[gnu::always_inline]] inline bool read_digits(std::string_view text, std::uint64_t& value) {
    const std::size_t size = text.size();
    if (size > 8) {
        if (size > 16) return false;
        const std::uint64_t high = eight_digits_at(text.data()) << 8 * (16 - size);
        const std::uint64_t low = eight_digits_at(text.data() + size - 8);
        value = value_of_digits(high) * 100'000'000 + value_of_digits(low);
        return are_digits(high) && are_digits(low);
    }
    value = 0;
    for (const char each : text) {
        const unsigned digit = static_cast<unsigned char>(each) ^ 0x30U;
        if (digit > 9) return false;
        value = value * 10 + digit;
    }
    return size != 0;
}

} // namespace joinery::stream::detail
