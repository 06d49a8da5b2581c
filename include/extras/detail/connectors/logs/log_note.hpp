// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/message.hpp"
#include "zero_gap.hpp"

#include <array>
#include <cstdint>
#include <optional>

namespace joinery::extras::detail {

/// These bits of a bookmark's file are 0, unless the record was ended by the end of the file. Such
/// a record has a bookmark of its own, so that a replay ends it there even if the file has grown.
inline constexpr std::uint64_t cut_bits = 0xff;
/// From the rules of 0.5 on, this one of them marks the first record that ends behind a gap.
inline constexpr std::uint64_t gap_bit = 0x80;

/// The file metadata in a bookmark. Under the rules of 0.3 it has only the end.
struct log_note {
    std::uint64_t end = 0;
    std::uint64_t digest = 0; ///< of the text up to the end; 0 if unknown
    std::uint64_t opening = 0;
    std::uint64_t series = 0; ///< short_series of its log
    std::uint64_t offset = 0; ///< of the record
    bool is_rotated = false;
    bool has_more = false;            ///< another record had begun
    bool is_v0_5 = false;             ///< or later
    std::optional<zero_gap> gap = {}; ///< stored in place of the opening

    static constexpr unsigned series_shift = 44;
    static std::uint64_t short_series(std::uint64_t id) { return id >> series_shift; }
    static bool can_store(const zero_gap& gap, std::uint64_t end) {
        return end - gap.begin <= half_mask;
    }

    std::array<std::uint64_t, 3> words() const {
        const std::uint64_t flags =
            (is_v0_5 ? v0_5_bit : 0U) | (is_rotated ? 2U : 0U) | (has_more ? 1U : 0U);
        return {digest, gap ? (end - gap->begin) << 32U | (end - gap->end) : opening,
                series << series_shift | (offset & offset_mask) << 2U | flags};
    }
    static log_note of(const stream::bookmark& mark) {
        const std::uint64_t last = mark.note[2];
        const bool has_gap = (last & v0_5_bit) != 0 && (mark.file & gap_bit) != 0;
        const zero_gap gap{mark.end - (mark.note[1] >> 32U), mark.end - (mark.note[1] & half_mask)};
        return {.end = mark.end,
                .digest = mark.note[0],
                .opening = has_gap ? 0 : mark.note[1],
                .series = short_series(last),
                .offset = (last >> 2U) & offset_mask,
                .is_rotated = (last & 2U) != 0,
                .has_more = (last & 1U) != 0,
                .is_v0_5 = (last & v0_5_bit) != 0,
                .gap = has_gap ? std::optional(gap) : std::nullopt};
    }

private:
    static constexpr std::uint64_t offset_mask = (std::uint64_t{1} << 41U) - 1;
    static constexpr std::uint64_t v0_5_bit = std::uint64_t{1} << 43U;
    static constexpr std::uint64_t half_mask = 0xffff'ffffU;
};

} // namespace joinery::extras::detail
