// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace joinery::extras::detail {

/// Finds the characters that have a meaning in CSV, a block at a time.
///
/// Source     Langdale and Lemire 2019: compare in vectors, then visit the bits that are set.
class csv_marks {
public:
    static constexpr std::size_t block = 32;

    explicit csv_marks(char separator = ',') {
        separators_ += static_cast<unsigned char>(separator);
    }

    /// Bit i says whether text[i] is the separator, a quote, CR or LF. It reads a whole block.
    std::uint32_t in(const char* text) const { return half(text) | half(text + 16) << 16U; }

private:
    using lanes = unsigned char __attribute__((vector_size(16)));

    std::uint32_t half(const char* text) const {
        lanes some;
        std::memcpy(&some, text, sizeof some);
        const auto found = (some == separators_) | (some == '"') | (some == '\r') | (some == '\n');
#ifdef __SSE2__
        using chars = char __attribute__((vector_size(16)));
        return static_cast<std::uint32_t>(__builtin_ia32_pmovmskb128(std::bit_cast<chars>(found)));
#else
        // Each lane keeps its own bit, and a multiplication adds the bytes of a word.
        constexpr lanes bits{1, 2, 4, 8, 16, 32, 64, 128, 1, 2, 4, 8, 16, 32, 64, 128};
        const auto words =
            std::bit_cast<std::array<std::uint64_t, 2>>(std::bit_cast<lanes>(found) & bits);
        constexpr std::uint64_t ones = 0x0101010101010101U;
        return static_cast<std::uint32_t>(words[0] * ones >> 56U | words[1] * ones >> 56U << 8U);
#endif
    }

    lanes separators_{};
};

} // namespace joinery::extras::detail
