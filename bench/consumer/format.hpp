// SPDX-License-Identifier: Apache-2.0
#pragma once

// The values of messages, as streams/Counts.java has them too: big-endian numbers of 64 bits.
//
//   a record   its serial number, an amount, and two numbers that nobody reads
//   a row      the record's serial number, and the count and the sum of its key's amounts

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace joinery::bench::consumers {

/// A record makes a row if its serial number is a multiple of this.
inline constexpr std::uint64_t records_per_row = 10;

inline std::string key_of(std::uint64_t index) {
    return "user" + std::to_string(100'000'000 + index);
}

template <std::size_t Count>
std::array<char, 8 * Count> packed(const std::array<std::uint64_t, Count>& numbers) {
    std::array<char, 8 * Count> bytes{};
    for (std::size_t at = 0; at < bytes.size(); ++at)
        bytes[at] = static_cast<char>(numbers[at / 8] >> (56 - at % 8 * 8));
    return bytes;
}

inline std::string_view serial_of(std::string_view value) { return value.substr(0, 8); }

/// g++ would otherwise inline it into only some of the worker's jobs, which are compared.
[[gnu::always_inline]] inline std::uint64_t number_at(std::string_view bytes, std::size_t index) {
    std::uint64_t number = 0;
    for (const char each : bytes.substr(8 * index, 8))
        number = number << 8U | static_cast<unsigned char>(each);
    return number;
}

} // namespace joinery::bench::consumers
