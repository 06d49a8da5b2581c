// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../crdt/causal_context.hpp"
#include "messages.hpp"
#include "piece_cutter.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>

namespace joinery::gossip::detail {

/// The sections that still have pieces to send in one direction.
///
/// State      a place for each; for one that goes by dots, those that did not fit into its place.
class piece_queue {
public:
    bool empty() const { return sections_.empty(); }
    void clear() { sections_.clear(); }

    void add(std::uint32_t section, sync_blob cursor) {
        sections_.push_back({{section, {}, std::move(cursor)}, {}});
    }
    /// Adds the sender's dots beyond the last that the receiver has of each replica. A gap before
    /// that is mostly a cancelled dot, which pieces leave out.
    void add(std::uint32_t section, const crdt::causal_context& sender,
             const crdt::causal_context& receiver) {
        crdt::causal_context dots;
        for (auto range : sender.intervals()) {
            const std::uint64_t last_seen = receiver.last(range.replica);
            if (range.last <= last_seen) continue;
            range.first = (std::max)(range.first, last_seen + 1);
            dots.add(range);
        }
        if (!dots.empty()) sections_.push_back({{section, {}, {}}, std::move(dots)});
    }

    /// Those of the next message.
    containers::column<sync_place> places(const sync_sizes& sizes) {
        containers::column<sync_place> all;
        std::size_t used = 0;
        for (pending& each : sections_) {
            if (used > sizes.dot_bytes() || all.size() == piece_cutter::max_places) break;
            if (each.place.dots.empty()) take_dots(each, sizes.dot_bytes() / max_range_bytes);
            all.push_back(each.place);
            used += each.place.dots.size() + each.place.cursor.size();
        }
        return all;
    }
    /// Gives up if nothing has moved. Precondition: so many were among places().
    void advance(std::size_t finished, sync_blob cursor) {
        if (finished == 0 && (cursor.empty() || cursor.bytes == sections_[0].place.cursor.bytes))
            return clear();
        if (!cursor.empty() && finished < sections_.size())
            sections_[finished].place.cursor = std::move(cursor);
        for (std::size_t i = finished; i-- > 0;) {
            sections_[i].place = {sections_[i].place.section, {}, {}};
            if (sections_[i].ranges_left().empty())
                sections_.erase(sections_.begin() + i, sections_.begin() + i + 1);
        }
    }

private:
    static constexpr std::size_t max_range_bytes = 32;

    struct pending {
        sync_place place;
        crdt::causal_context dots;
        std::size_t ranges_taken = 0; ///< into this place and those before it

        std::span<const crdt::causal_context::interval> ranges_left() const {
            return dots.intervals().subspan(ranges_taken);
        }
    };

    static void take_dots(pending& section, std::size_t max_ranges) {
        const auto ranges = section.ranges_left();
        if (ranges.empty()) return;
        crdt::causal_context taken;
        for (const auto& range : ranges.first((std::min)(ranges.size(), max_ranges)))
            taken.add(range);
        section.place.dots = {wire::encode_nested(taken)};
        section.ranges_taken += taken.interval_count();
    }

    containers::column<pending> sections_;
};

} // namespace joinery::gossip::detail
