// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <type_traits>

namespace joinery::extras::detail {

/// Classifies `Width` bytes at once. Bit i of each result stands for byte i. With `Portable` it
/// runs on x86 as it does on other processors.
///
/// Source     Langdale and Lemire 2019: compare in vectors, then visit the bits that are set.
template <std::size_t Width, bool Portable = false>
    requires(Width % 16 == 0 && Width <= 64)
class basic_byte_scan {
public:
    static constexpr std::size_t width = Width;

    /// Reads `width` bytes.
    [[gnu::always_inline]] explicit basic_byte_scan(const char* text) { load(text); }
    /// Reads the start of a text of any size. Bytes behind its end count as 0.
    [[gnu::always_inline]] explicit basic_byte_scan(std::string_view text) {
        load(text.size() >= width ? text.data() : padded(text).data());
    }

    /// The bytes that equal any of these.
    [[gnu::always_inline]] std::uint64_t equal(std::same_as<char> auto... wanted) const {
        return where([=](lanes some) { return ((some == static_cast<lane>(wanted)) | ...); });
    }
    /// The bytes up to `Last`, and those that equal any of these.
    template <unsigned char Last = 0x1f>
    [[gnu::always_inline]] std::uint64_t control_or(std::same_as<char> auto... wanted) const {
        return where([=](lanes some) {
            return ((some <= Last) | ... | (some == static_cast<lane>(wanted)));
        });
    }
    [[gnu::always_inline]] std::uint64_t non_ascii() const {
        return where([](lanes some) { return some; });
    }

private:
    using lane = unsigned char;
    using lanes = lane __attribute__((vector_size(16)));

    [[gnu::noinline]] static std::array<char, width> padded(std::string_view text) {
        std::array<char, width> all{};
        text.copy(all.data(), width);
        return all;
    }
    [[gnu::always_inline]] void load(const char* text) {
#pragma GCC unroll 4
        for (std::size_t i = 0; i < width / 16; ++i) std::memcpy(&parts_[i], text + 16 * i, 16);
    }
    [[gnu::always_inline]] std::uint64_t where(auto test) const {
        std::uint64_t found = 0;
#pragma GCC unroll 4
        for (std::size_t i = 0; i < width / 16; ++i)
            found |= top_bits(reinterpret_cast<lanes>(test(parts_[i]))) << 16 * i;
        return found;
    }
    [[gnu::always_inline]] static std::uint64_t top_bits(lanes some) {
#ifdef __SSE2__
        using chars = char __attribute__((vector_size(16)));
        if constexpr (!Portable)
            return static_cast<unsigned>(__builtin_ia32_pmovmskb128(reinterpret_cast<chars>(some)));
#endif
        // Each lane keeps its own bit, and a multiplication adds the bytes of a word.
        constexpr lanes bits{1, 2, 4, 8, 16, 32, 64, 128, 1, 2, 4, 8, 16, 32, 64, 128};
        const auto words =
            std::bit_cast<std::array<std::uint64_t, 2>>(reinterpret_cast<lanes>(some > 127) & bits);
        constexpr std::uint64_t ones = 0x0101010101010101U;
        return words[0] * ones >> 56U | words[1] * ones >> 56U << 8U;
    }

    lanes parts_[width / 16];
};

using byte_scan = basic_byte_scan<64>;

/// Unlike memcmp it never becomes a call, which g++ emits wherever it guesses that code is cold.
template <std::size_t Size>
    requires(Size >= 4)
[[gnu::always_inline]] inline bool equal_bytes(const char* a, const char* b) {
    using word = std::conditional_t<(Size >= 8), std::uint64_t, std::uint32_t>;
    word differences = 0;
#pragma GCC unroll 4
    for (std::size_t next = 0; next < Size; next += sizeof(word)) {
        const std::size_t at = next + sizeof(word) <= Size ? next : Size - sizeof(word);
        word of_a = 0;
        word of_b = 0;
        std::memcpy(&of_a, a + at, sizeof(word));
        std::memcpy(&of_b, b + at, sizeof(word));
        differences |= of_a ^ of_b;
    }
    return differences == 0;
}

} // namespace joinery::extras::detail
