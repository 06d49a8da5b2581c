// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/message.hpp"

#include <array>
#include <cstdint>

namespace joinery::extras::detail {

/// The file metadata in a bookmark. Under the rules of 0.3 it has only the end.
struct log_note {
    std::uint64_t end = 0;
    std::uint64_t digest = 0; ///< of the text up to the end; 0 if unknown
    std::uint64_t opening = 0;
    std::uint64_t series = 0; ///< short_series of its log
    std::uint64_t offset = 0; ///< of the record
    bool is_rotated = false;
    bool has_more = false; ///< another record had begun

    static std::uint64_t short_series(std::uint64_t id) { return id >> 44U; }

    std::array<std::uint64_t, 3> words() const {
        const std::uint64_t flags = (is_rotated ? 2U : 0U) | (has_more ? 1U : 0U);
        return {digest, opening, series << 44U | (offset & offset_mask) << 2U | flags};
    }
    static log_note of(const stream::bookmark& mark) {
        const std::uint64_t last = mark.note[2];
        return {.end = mark.end,
                .digest = mark.note[0],
                .opening = mark.note[1],
                .series = short_series(last),
                .offset = (last >> 2U) & offset_mask,
                .is_rotated = (last & 2U) != 0,
                .has_more = (last & 1U) != 0};
    }

private:
    static constexpr std::uint64_t offset_mask = (std::uint64_t{1} << 42U) - 1;
};

} // namespace joinery::extras::detail
