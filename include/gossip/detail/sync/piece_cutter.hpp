// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/causal_context.hpp"
#include "../../../wire/codec.hpp"
#include "messages.hpp"
#include "port.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>
#include <utility>

namespace joinery::gossip::detail {

/// Cuts the next pieces of some sections in their own order, as many as one message takes.
///
/// Invariant  a piece claims only the live dots that it holds (Y18). The first place always moves.
/// Cost       O(piece + log n), and a walk over the section's causal context.
class piece_cutter {
public:
    /// As sync_pieces.
    struct result {
        std::size_t finished = 0;
        sync_part::pointer entries;
        sync_blob cursor = {};
    };

    /// One that cannot be divided is copied whole, which must be cheap.
    static bool can_cut(const section_port& section) {
        constexpr std::uint64_t max_undivided_entries = 16;
        return section.is_divisible() || section.entries() <= max_undivided_entries;
    }

    /// It passes over what it cannot send, which a comparison then finds. Throws sync_refusal.
    static result cut(const sync_port& port, std::span<const sync_place> places,
                      const sync_sizes& sizes) {
        result all{.entries = port.bottom()};
        std::size_t used = 0;
        const std::size_t count = (std::min)(places.size(), max_places);
        while (all.finished < count && used <= sizes.piece_bytes() / 4 * 3) {
            const sync_place& place = places[all.finished];
            if (place.dots.size() > sizes.dot_bytes() ||
                is_repeated(place, places.first(all.finished)))
                throw sync_refusal{sync_outcome::malformed};
            piece next{.is_last = true};
            port.for_each_section([&](const section_port& section) {
                if (section.id() == place.section && can_cut(section))
                    next = piece_cutter(section, place, *all.entries).fill(sizes, used);
            });
            used += next.bytes;
            // Without its cursor, the rest of a section is left to the comparison.
            if (!next.is_last && next.cursor.size() <= sync_sizes::max_cursor) {
                all.cursor = std::move(next.cursor);
                break;
            }
            ++all.finished;
        }
        return all;
    }

    static constexpr std::size_t max_places = 64; ///< of a request

private:
    /// For the fields of the structs around a section.
    static constexpr std::size_t section_overhead = 64;
    static constexpr std::size_t first_probe = 4;
    static constexpr std::size_t max_growth = 16; ///< from one probe to the next
    /// Ample, since a weight counts a key once for each dot below it.
    static constexpr std::size_t max_overweight = 64;
    static constexpr std::uint64_t max_span = std::uint64_t{1} << 40U;

    struct piece {
        std::size_t bytes = 0;
        sync_blob cursor = {};
        bool is_last = false;
    };

    static bool is_repeated(const sync_place& place, std::span<const sync_place> earlier) {
        return std::ranges::contains(earlier, place.section, &sync_place::section);
    }

    piece_cutter(const section_port& section, const sync_place& place, sync_part& into)
        : section_(section), into_(into) {
        const bytes_view cursor = place.cursor.bytes;
        const bool is_valid =
            cursor.size() <= sync_sizes::max_cursor &&
            (section.context() == nullptr ? read_cursor(cursor) : read_dots(place.dots, cursor));
        if (!is_valid) throw sync_refusal{sync_outcome::malformed};
    }
    bool read_cursor(bytes_view cursor) { return wire::decode_nested(cursor, start_); }
    bool read_dots(const sync_blob& dots, bytes_view cursor) {
        crdt::causal_context asked;
        crdt::dot from;
        if (!wire::decode_nested(dots.bytes, asked)) return false;
        if (!cursor.empty() && !wire::decode_nested(cursor, from)) return false;
        for (auto range : asked.intervals()) {
            if (crdt::dot{range.replica, range.last} < from) continue;
            if (range.replica == from.replica) range.first = (std::max)(range.first, from.counter);
            wanted_.add(range);
        }
        return true;
    }

    /// An entry that exceeds the room has a message to itself, if it keeps to max_entry.
    piece fill(const sync_sizes& sizes, std::size_t used) {
        const std::size_t room = sizes.piece_bytes() - used;
        max_weight_ = max_overweight * sizes.piece_bytes();
        piece next = fitting(room);
        if (next.bytes <= room || (used == 0 && next.bytes <= sizes.max_entry)) return next;
        section_.clear_in(into_);
        if (used != 0) return {};
        next.bytes = 0;
        return next;
    }
    /// Only a copy tells the size of entries, so it probes with more and more of them. It returns
    /// the copy that it has left in the part, which exceeds the room only as a single entry.
    piece fitting(std::size_t room) {
        std::size_t fits = 0;           // the most entries that have kept to the room
        std::size_t exceeds = SIZE_MAX; // the fewest that have not
        const auto is_near_limit = [&](std::size_t count) {
            return count + count / 4 + 1 >= (std::min)(exceeds, room);
        };
        for (std::size_t count = first_probe;;) {
            piece probe = section_.context() == nullptr ? copy_keys(count) : copy_dots(count);
            probe.bytes += section_overhead;
            const bool is_full = probe.is_last || probe.bytes > room / 2 || is_near_limit(count);
            if (probe.bytes > room ? count == 1 : is_full) return probe;
            (probe.bytes > room ? exceeds : fits) = count;

            const std::uint64_t scaled = std::uint64_t{count} * (room / 8 * 7) / probe.bytes;
            const std::size_t estimate = wire::as_size(std::min<std::uint64_t>(scaled, room));
            if (fits == 0)
                count = std::clamp<std::size_t>(estimate, 1, count / 2);
            else if (exceeds == SIZE_MAX)
                count = (std::min)(estimate, max_growth * count);
            else // the entries differ in size, so the estimate means nothing
                count = is_near_limit(fits) ? fits : std::midpoint(fits, exceeds);
        }
    }

    piece copy_keys(std::size_t count) {
        section_port::cursor at = start_;
        const std::size_t bytes = section_.copy_next(at, count, into_);
        return {bytes, {wire::encode_nested(at)}, at.done()};
    }
    /// Makes no copy of several entries that are far too large, and gives only their size.
    piece copy_dots(std::size_t count) {
        // Most of the dots may be cancelled, and those cost nothing.
        while (live_.size() <= count && !wanted_.empty()) {
            span_ = (std::max)(span_, std::uint64_t{count} + 1 - live_.size());
            // Ranges of 2^64 dots would take a step each.
            const crdt::causal_context next = span_ < max_span ? first_of(wanted_, span_) : wanted_;
            const crdt::causal_context found = section_.live_among(next);
            live_.merge(found);
            wanted_ = wanted_.difference(next);
            if (found.size() <= span_ / 2) span_ = 4 * (std::min)(span_, max_span);
        }
        const crdt::causal_context chosen = first_of(live_, count);
        if (const std::size_t weight = section_.weigh(chosen); count > 1 && weight > max_weight_)
            return {weight};
        const crdt::causal_context rest = live_.difference(chosen);
        const std::size_t bytes = section_.copy_dots(chosen, into_);
        if (rest.empty()) return {bytes, {}, true};
        const auto& next = rest.intervals().front();
        return {bytes, {wire::encode_nested(crdt::dot{next.replica, next.first})}, false};
    }
    static crdt::causal_context first_of(const crdt::causal_context& dots, std::uint64_t count) {
        crdt::causal_context first;
        for (auto range : dots.intervals()) {
            if (count == 0) break;
            const std::uint64_t length = (std::min)(count - 1, range.last - range.first) + 1;
            range.last = range.first + length - 1;
            first.add(range);
            count -= length;
        }
        return first;
    }

    const section_port& section_;
    sync_part& into_;
    section_port::cursor start_;  ///< of a section without a context
    crdt::causal_context live_;   ///< the first of the dots that are asked for and live
    crdt::causal_context wanted_; ///< those after them, live or not
    std::uint64_t span_ = 0;      ///< how many of those are looked at next
    std::size_t max_weight_ = 0;  ///< of the dots that are copied together
};

} // namespace joinery::gossip::detail
