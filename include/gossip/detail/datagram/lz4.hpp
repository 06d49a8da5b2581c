// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "layout.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <utility>
#include <vector>

// The block format of LZ4 (Collet 2011), without a dictionary. A block is a list of sequences: a
// token with two lengths, literals, and the offset of a match. The last one has only literals.
namespace joinery::gossip::detail::lz4 {

inline constexpr std::size_t min_match = 4;
inline constexpr std::size_t last_literals = 5; ///< no match reaches into so many last bytes,
inline constexpr std::size_t match_margin = 12; ///< or begins in so many
inline constexpr std::size_t long_length = 15;  ///< in a token: more bytes of the length follow
inline constexpr std::size_t max_ratio = 255;   ///< of a block's content to its size

/// Greedy, with one candidate for each hash of four bytes.
class compressor {
public:
    /// Appends the block.
    static void compress(bytes_view plain, std::vector<std::byte>& block) {
        const std::size_t start = block.size();
        block.resize(start + plain.size() + plain.size() / max_ratio + 16);
        compressor run(plain, block.data() + start);
        run.write_matches();
        run.write_literals(plain.size(), 0);
        block.resize(static_cast<std::size_t>(run.out_ - block.data()));
    }

private:
    static constexpr unsigned max_hash_bits = 12;

    compressor(bytes_view plain, std::byte* out)
        : plain_(plain),
          out_(out),
          hash_bits_(
              std::clamp(static_cast<unsigned>(std::bit_width(plain.size())), 1U, max_hash_bits)) {
        std::fill_n(places_.begin(), std::size_t{1} << hash_bits_, 0);
    }

    template <class Word>
    Word word_at(std::size_t place) const {
        return wire::detail::load_le<Word>(plain_.data() + place);
    }
    /// Notes the place, and returns the distance to the last one with its hash. Places are kept
    /// in 16 bits, so beyond the greatest offset it is some other place.
    std::size_t offset_at(std::size_t place) {
        const std::uint32_t hash = word_at<std::uint32_t>(place) * 2'654'435'761U;
        const auto low = static_cast<std::uint16_t>(place);
        return static_cast<std::uint16_t>(low -
                                          std::exchange(places_[hash >> (32 - hash_bits_)], low));
    }
    std::size_t match_end(std::size_t place, std::size_t offset) const {
        const std::size_t limit = plain_.size() - last_literals;
        for (; place + 8 <= limit; place += 8)
            if (const auto differ =
                    word_at<std::uint64_t>(place) ^ word_at<std::uint64_t>(place - offset))
                return place + static_cast<std::size_t>(std::countr_zero(differ)) / 8;
        while (place < limit && plain_[place] == plain_[place - offset]) ++place;
        return place;
    }

    void write_matches() {
        for (std::size_t place = 1; place + match_margin <= plain_.size();) {
            const std::size_t offset = offset_at(place);
            if (offset == 0 ||
                word_at<std::uint32_t>(place) != word_at<std::uint32_t>(place - offset)) {
                place += 1 + (place - written_) / 64; // hurries through what does not compress
                continue;
            }
            const std::size_t end = match_end(place + min_match, offset);
            while (place > (std::max)(written_, offset) &&
                   plain_[place - 1] == plain_[place - 1 - offset])
                --place;
            write_literals(place, end - place - min_match);
            wire::detail::store_le(out_, static_cast<std::uint16_t>(offset));
            out_ += 2;
            write_rest_of(end - place - min_match);
            written_ = place = end;
            offset_at(end - 2);
        }
    }
    /// Begins a sequence.
    void write_literals(std::size_t end, std::size_t match_length) {
        const std::size_t count = end - written_;
        *out_++ = static_cast<std::byte>((std::min)(count, long_length) << 4U |
                                         (std::min)(match_length, long_length));
        write_rest_of(count);
        out_ = std::copy_n(plain_.data() + written_, count, out_);
    }
    void write_rest_of(std::size_t length) {
        if (length < long_length) return;
        for (length -= long_length; length >= 0xff; length -= 0xff) *out_++ = std::byte{0xff};
        *out_++ = static_cast<std::byte>(length);
    }

    bytes_view plain_;
    std::byte* out_;
    std::size_t written_ = 0; ///< bytes of `plain_` that the block has
    unsigned hash_bits_;
    std::array<std::uint16_t, std::size_t{1} << max_hash_bits> places_;
};

/// Takes the rest of a token's length off the block. False if it is cut off, or above `most`.
inline bool read_length(bytes_view& block, std::size_t& length, std::size_t most) {
    for (bool goes_on = length == long_length; goes_on && length <= most;) {
        if (block.empty()) return false;
        length += std::to_integer<std::size_t>(block.front());
        goes_on = block.front() == std::byte{0xff};
        block = block.subspan(1);
    }
    return length <= most;
}

/// False unless the block is valid, and has exactly as many bytes as `plain`.
inline bool decompress(bytes_view block, std::span<std::byte> plain) {
    for (std::size_t done = 0; !block.empty();) {
        const auto token = std::to_integer<std::size_t>(block.front());
        block = block.subspan(1);
        std::size_t literals = token >> 4U;
        if (!read_length(block, literals, plain.size() - done) || literals > block.size())
            return false;
        std::copy_n(block.data(), literals, plain.data() + done);
        done += literals;
        block = block.subspan(literals);
        if (block.empty()) return done == plain.size();

        if (block.size() < 2 || plain.size() - done < match_margin) return false;
        const std::size_t offset = wire::detail::load_le<std::uint16_t>(block.data());
        block = block.subspan(2);
        std::size_t length = token & long_length;
        if (offset == 0 || offset > done ||
            !read_length(block, length, plain.size() - done - last_literals - min_match))
            return false;
        // A match may overlap its own bytes. Each copy doubles what the next one can take.
        const std::size_t from = done - offset;
        for (const std::size_t end = done + length + min_match; done < end;) {
            const std::size_t count = (std::min)(end - done, done - from);
            std::memcpy(plain.data() + done, plain.data() + from, count);
            done += count;
        }
    }
    return false;
}

} // namespace joinery::gossip::detail::lz4
