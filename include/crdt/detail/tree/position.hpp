// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../dot.hpp"
#include "../sequence/place_bytes.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

// Siblings are sorted by their positions, which are strings of bytes. A position is a stem, four
// bytes of the writer's hashed id, and the counter of its dot. An empty bound is open.
namespace joinery::crdt::detail {

/// The most bytes of a position.
inline constexpr std::size_t max_position = 4096;
/// The widest counter in a stem. It can start from the hashed id that follows any stem.
inline constexpr std::size_t max_counting_bytes = 4;

inline int byte_or(std::string_view bytes, std::size_t at, int beyond_end) {
    return at < bytes.size() ? static_cast<unsigned char>(bytes[at]) : beyond_end;
}

/// The next stem from `bound` towards an open end: upwards for a `step` of 1, downwards for -1.
/// After k bytes that cannot go further, the next k + 1 are a counter, so n stems take O(log n)
/// bytes each. The counter's width is limited, since halving may have made k large. Nothing if
/// `bound` is too short for the counter.
inline std::optional<std::string> counted_stem(std::string_view bound, int step) {
    const int last_digit = step > 0 ? 255 : 0;
    std::size_t exhausted = 0;
    while (byte_or(bound, exhausted, -1) == last_digit) ++exhausted;
    const std::size_t length = exhausted + (std::min)(exhausted + 1, max_counting_bytes);
    if (bound.size() < length) return std::nullopt;

    std::string stem(bound.substr(0, length));
    std::size_t at = length - 1;
    for (; byte_or(stem, at, -1) == last_digit; --at) stem[at] = static_cast<char>(~last_digit);
    stem[at] = static_cast<char>(stem[at] + step);
    return stem;
}

/// The shortest stem in the middle of two bounds.
inline std::string halfway_stem(std::string_view lower, std::string_view upper) {
    std::string stem;
    bool is_prefix_of_upper = true;
    while (true) {
        const int low = byte_or(lower, stem.size(), -1);
        const int high = is_prefix_of_upper ? byte_or(upper, stem.size(), 256) : 256;
        if (high - low > 1) return stem + static_cast<char>((low + high + 1) / 2);
        const int digit = low < 0 ? 0 : low;
        stem += static_cast<char>(digit);
        is_prefix_of_upper = is_prefix_of_upper && digit == high;
    }
}

/// Counts in the bytes of `bound` after the first `fixed`, if halving has used up two of them.
/// That is the sign of many insertions at one end of a gap. Others are better off with halving,
/// which leaves room on both sides.
inline std::optional<std::string> crowded_stem(std::string_view bound, std::size_t fixed,
                                               int step) {
    const std::string_view rest = bound.substr(fixed);
    if (!rest.starts_with(std::string(2, step > 0 ? '\xff' : '\0'))) return std::nullopt;
    std::optional<std::string> stem = counted_stem(rest, step);
    if (stem) stem->insert(0, bound.substr(0, fixed));
    return stem;
}

/// Bytes that lie between the bounds, whatever is appended to them. Two bounds leave open ends
/// too: a stem can descend freely after all of `lower`, and ascend after its first lesser byte.
inline std::string stem_between(std::string_view lower, std::string_view upper) {
    const auto common =
        static_cast<std::size_t>(std::ranges::mismatch(lower, upper).in1 - lower.begin());
    std::optional<std::string> stem;
    if (upper.empty())
        stem = counted_stem(lower, 1);
    else if (lower.empty())
        stem = counted_stem(upper, -1);
    else if (common == lower.size())
        stem = crowded_stem(upper, common, -1);
    else if (byte_or(lower, common, -1) + 1 == byte_or(upper, common, -1))
        stem = crowded_stem(lower, common + 1, 1);
    return stem ? std::move(*stem) : halfway_stem(lower, upper);
}

/// The positions that one dot can take.
class position_writer {
public:
    explicit position_writer(const dot& minted) : counter_(minted.counter) {
        const std::uint64_t hash = wire::mix(minted.replica.value, 1);
        for (unsigned shift = 0; shift < 32; shift += 8) tag_ += static_cast<char>(hash >> shift);
    }

    /// It reuses a neighbour's stem if this writer made it and a new one would not be shorter, so
    /// that concurrent runs do not interleave. A move does that only beside the writer's previous
    /// dot: otherwise the stems of a board would grow with its age.
    std::string between(std::string_view lower, std::string_view upper, bool is_move) const {
        const std::string stem = stem_between(lower, upper);
        const bool is_upper_newer = counter_in(lower) < counter_in(upper); // a run goes on there
        for (const bool leftwards : {is_upper_newer, !is_upper_newer}) {
            const std::string_view neighbour = leftwards ? upper : lower;
            if (is_move && counter_in(neighbour) != counter_ - 1) continue;
            const std::string_view start = neighbour.substr(0, stem.size() + tag_.size());
            for (auto at = start.find(tag_); at != start.npos; at = start.find(tag_, at + 1)) {
                std::string reused = position(start.substr(0, at), counter_, leftwards);
                if (lower < reused && (upper.empty() || reused < upper)) return reused;
            }
        }
        return position(stem, counter_, false);
    }

private:
    /// In a run that grows `leftwards`, a greater counter comes first.
    std::string position(std::string_view stem, std::uint64_t counter, bool leftwards) const {
        std::string bytes(stem);
        bytes += tag_;
        put_ordered(bytes, counter, leftwards);
        return bytes;
    }
    /// Nothing if the position is another writer's.
    std::optional<std::uint64_t> counter_in(std::string_view neighbour) const {
        const std::size_t at = neighbour.rfind(tag_);
        if (at == neighbour.npos) return std::nullopt;
        ordered_numbers rest(neighbour.substr(at + tag_.size()));
        bool leftwards = false;
        const std::uint64_t counter = rest.magnitude(leftwards);
        return rest.ok() && rest.done() ? std::optional(counter) : std::nullopt;
    }

    std::string tag_;
    std::uint64_t counter_;
};

} // namespace joinery::crdt::detail
