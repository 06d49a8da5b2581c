// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/replica_id.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// The ids and digests that all sides compute alike.
namespace joinery::bench::driver {

using bytes = std::vector<std::byte>;

inline constexpr std::uint64_t first_stamp = std::uint64_t{1'800'000'000'000} << 16U;

/// SplitMix64.
inline std::uint64_t mix(std::uint64_t number) {
    std::uint64_t x = number + 0x9e3779b97f4a7c15U;
    x = (x ^ (x >> 30U)) * 0xbf58476d1ce4e5b9U;
    x = (x ^ (x >> 27U)) * 0x94d049bb133111ebU;
    return x ^ (x >> 31U);
}

/// Appends the number's last digits.
inline std::string with_hex(std::string text, std::uint64_t number, int digits = 16) {
    for (int shift = 4 * (digits - 1); shift >= 0; shift -= 4)
        text += "0123456789abcdef"[(number >> shift) & 15U];
    return text;
}

/// It has 53 bits, which is what yrs allows.
inline crdt::replica_id writer_id(std::uint64_t number) { return {mix(number) >> 11U}; }

/// FNV-1a of a key followed by a value. The digest of a state is the sum over its entries.
inline std::uint64_t digest(std::string_view key, std::string_view value = {}) {
    std::uint64_t state = 0xcbf29ce484222325U;
    for (const std::string_view part : {key, value})
        for (const char each : part)
            state = (state ^ static_cast<unsigned char>(each)) * 0x100000001b3U;
    return state;
}

inline std::uint64_t digest(std::uint64_t key, std::string_view value = {}) {
    std::array<char, 8> little_endian{};
    for (std::size_t i = 0; i < 8; ++i) little_endian[i] = static_cast<char>(key >> (8 * i));
    return digest({little_endian.data(), little_endian.size()}, value);
}

inline std::uint64_t digest_of_bytes(const bytes& encoded) {
    return digest({reinterpret_cast<const char*>(encoded.data()), encoded.size()});
}

inline std::uint64_t digest_of_bytes(const std::vector<bytes>& deltas) {
    std::uint64_t sum = 0;
    for (const bytes& each : deltas) sum += digest_of_bytes(each);
    return sum;
}

inline double total_size(const std::vector<bytes>& deltas) {
    std::size_t sum = 0;
    for (const bytes& each : deltas) sum += each.size();
    return static_cast<double>(sum);
}

} // namespace joinery::bench::driver
