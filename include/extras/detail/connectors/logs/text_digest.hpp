// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../wire/hash.hpp"

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

namespace joinery::extras::detail {

/// The digest of a text that comes in pieces. Bookmarks store it: see
/// docs/internals/stream-format.md.
///
/// Value      a function of the text, however it is cut.
/// Cost       unlike a streaming XXH3, it is cheap to copy and to read after each record.
class text_digest {
public:
    [[gnu::always_inline]] void add(std::string_view bytes) {
        if (lines_ < sampled_lines.back()) bytes = add_first_lines(bytes);
        add_bytes(bytes);
    }

    std::uint64_t length() const { return length_; }
    /// Never 0.
    std::uint64_t value() const { return (sum_ + wire::mix(pending_ + length_ * step)) | 1U; }
    /// A byte of the value at the end of each sampled line, or 0 if the text has no such line. It
    /// compares a file with a longer text that no longer exists.
    std::uint64_t opening() const { return opening_; }
    /// How many sampled lines two openings have in common; nothing if the texts differ.
    static std::optional<int> agreement(std::uint64_t a, std::uint64_t b) {
        int common = 0;
        for (; a != 0 && b != 0; a >>= 8U, b >>= 8U, ++common)
            if ((a & 0xffU) != (b & 0xffU)) return std::nullopt;
        return common;
    }

private:
    static constexpr std::array<std::uint64_t, 8> sampled_lines{2, 3, 4, 6, 10, 20, 60, 300};
    static constexpr std::uint64_t step = 0x9e3779b97f4a7c15U;

    // Returns the rest.
    [[gnu::noinline]] std::string_view add_first_lines(std::string_view bytes) {
        while (lines_ < sampled_lines.back()) {
            const std::size_t end = bytes.find('\n');
            if (end == std::string_view::npos) break;
            add_bytes(bytes.substr(0, end + 1));
            bytes.remove_prefix(end + 1);
            const std::size_t taken = (wire::as_size(std::bit_width(opening_)) + 7) / 8;
            if (++lines_ == sampled_lines[taken]) opening_ |= (1 + value() % 255) << (8 * taken);
        }
        return bytes;
    }
    [[gnu::always_inline]] void add_bytes(std::string_view bytes) {
        if (bytes.size() < 8) return add_singly(bytes);
        const std::size_t had = length_ % 8;
        const std::uint64_t key = (length_ - had) * step;
        const std::string_view words = bytes.substr(8 - had);
        sum_ += wire::mix((pending_ | word_at(bytes.data()) << (8 * had)) + key) +
                (words.size() < 512 ? sum_of(words, key) : block_sum(words, key));
        length_ += bytes.size();
        pending_ = word_at(bytes.data() + bytes.size() - 8) >> (56 - 8 * (length_ % 8)) >> 8U;
    }
    [[gnu::always_inline]] static std::uint64_t sum_of(std::string_view words, std::uint64_t key) {
        std::uint64_t sum = 0;
        for (std::size_t i = 0; i < words.size() / 8; ++i) {
            key += 8 * step;
            sum += wire::mix(word_at(words.data() + 8 * i) + key);
        }
        return sum;
    }
#if defined(__x86_64__) && defined(__linux__)
    // Vectorised, the same loop takes half the time.
    [[gnu::target("avx2")]] static std::uint64_t avx2_sum(std::string_view words,
                                                          std::uint64_t key) {
        return sum_of(words, key);
    }
#endif
    static std::uint64_t block_sum(std::string_view words, std::uint64_t key) {
#if defined(__x86_64__) && defined(__linux__)
        if (__builtin_cpu_supports("avx2")) return avx2_sum(words, key);
#endif
        return sum_of(words, key);
    }
    void add_singly(std::string_view bytes) {
        for (const char each : bytes) {
            pending_ |= std::uint64_t{static_cast<unsigned char>(each)} << (8 * (length_ % 8));
            if (++length_ % 8 != 0) continue;
            sum_ += wire::mix(pending_ + (length_ - 8) * step);
            pending_ = 0;
        }
    }
    static std::uint64_t word_at(const char* at) {
        std::uint64_t word = 0;
        std::memcpy(&word, at, sizeof word);
        return std::endian::native == std::endian::little ? word : __builtin_bswap64(word);
    }

    std::uint64_t length_ = 0;
    std::uint64_t sum_ = 0;     ///< over the whole words
    std::uint64_t pending_ = 0; ///< the bytes behind them
    std::uint64_t lines_ = 0;
    std::uint64_t opening_ = 0;
};

} // namespace joinery::extras::detail
