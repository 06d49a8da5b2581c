// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/job_rules.hpp"
#include "../../../../stream/message.hpp"
#include "zero_gap.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::extras::detail {

/// These bits of a bookmark's file are 0, unless the record was ended by the end of the file. Such
/// a record has a bookmark of its own, so that a replay ends it there even if the file has grown.
inline constexpr std::uint64_t cut_bits = 0xff;
/// From the rules of 0.5 on, this one of them marks the first record that ends behind a gap.
inline constexpr std::uint64_t gap_bit = 0x80;

/// The file metadata in a bookmark. Under the rules of 0.3 it has only the end.
/// docs/internals/stream-format.md has the layout of its words.
struct log_note {
    std::uint64_t end = 0;
    std::uint64_t digest = 0; ///< of the text up to the end; 0 if unknown
    std::uint64_t opening = 0;
    std::uint64_t series = 0; ///< short_series of its log
    std::uint64_t offset = 0; ///< of the record
    bool is_rotated = false;
    bool has_more = false;                             ///< another record had begun
    stream::job_rules rules = stream::job_rules::v0_4; ///< which also stands for earlier ones
    std::optional<record_gaps> gaps = {};              ///< stored in place of the opening

    static constexpr unsigned series_shift = 44;
    static std::uint64_t short_series(std::uint64_t id) { return id >> series_shift; }

    bool can_store(const zero_gap& gap) const {
        return end - gap.begin <= (rules >= stream::job_rules::v0_6 ? half_mask >> 1U : half_mask);
    }
    /// Two gaps fit if the record ends with the second, so that three distances describe them.
    bool can_store_both(const record_gaps& both) const {
        return rules >= stream::job_rules::v0_6 && both.earlier && both.last.end == end &&
               end - both.earlier->begin <= third_mask;
    }

    std::array<std::uint64_t, 3> words() const {
        const std::uint64_t flags = code_of_rules[std::to_underlying(rules)] << rules_shift |
                                    (is_rotated ? 2U : 0U) | (has_more ? 1U : 0U);
        return {digest, gaps ? word_of_gaps() : opening,
                series << series_shift | (offset & offset_mask) << 2U | flags};
    }
    static log_note of(const stream::bookmark& mark) {
        const std::uint64_t last = mark.note[2];
        log_note note{.end = mark.end,
                      .digest = mark.note[0],
                      .series = short_series(last),
                      .offset = (last >> 2U) & offset_mask,
                      .is_rotated = (last & 2U) != 0,
                      .has_more = (last & 1U) != 0};
        note.rules = rules_of_code[last >> rules_shift & 3U];
        if (note.rules >= stream::job_rules::v0_5 && (mark.file & gap_bit) != 0)
            note.gaps = note.gaps_of_word(mark.note[1]);
        else
            note.opening = mark.note[1];
        return note;
    }

private:
    static constexpr std::uint64_t offset_mask = (std::uint64_t{1} << 40U) - 1;
    static constexpr unsigned rules_shift = 42;
    static constexpr std::array<std::uint64_t, 5> code_of_rules{0, 0, 2, 3, 1};
    static constexpr std::array rules_of_code{stream::job_rules::v0_4, stream::job_rules::v1_0,
                                              stream::job_rules::v0_5, stream::job_rules::v0_6};
    static_assert(code_of_rules.size() == std::to_underlying(stream::detail::newest_rules) + 1);
    static constexpr std::uint64_t two_gaps_bit = std::uint64_t{1} << 63U;
    static constexpr std::uint64_t half_mask = 0xffff'ffffU;
    static constexpr std::uint64_t third_mask = 0x1f'ffffU;

    std::uint64_t word_of_gaps() const {
        const auto& [last, earlier] = *gaps;
        if (!earlier) return (end - last.begin) << 32U | (end - last.end);
        return two_gaps_bit | (end - earlier->begin) << 42U | (end - earlier->end) << 21U |
               (end - last.begin);
    }
    record_gaps gaps_of_word(std::uint64_t word) const {
        if (rules < stream::job_rules::v0_6 || (word & two_gaps_bit) == 0)
            return {{end - (word >> 32U), end - (word & half_mask)}};
        const auto place = [&](unsigned shift) { return end - (word >> shift & third_mask); };
        return {.last = {place(0), end}, .earlier = zero_gap{place(42), place(21)}};
    }
};

} // namespace joinery::extras::detail
