// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/function_ref.hpp"
#include "../../../storage/detail/shared/frame_search.hpp"
#include "entry.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace joinery::gossip::detail {

/// The entries of a damaged record whose checksums hold, in runs between the damaged places.
///
/// A value may itself contain frames, as when a user attaches another document's file. If the
/// frame around them is damaged, they look like a run. They are left out if that frame's length is
/// intact, if they begin with a head, or if they do not fit among the record's own entries.
///
/// State      the record, which it does not own; the runs.
/// Cost       O(bytes).
class document_salvage {
public:
    using bytes_view = std::span<const std::byte>;
    /// Whether the bytes decode as the document's state.
    using value_test = bool (*)(bytes_view);

    document_salvage(bytes_view stored, value_test is_value)
        : stored_(stored), is_value_(is_value), search_(stored, document_format) {
        for (std::size_t offset = 0; offset < stored.size();) offset = read_run(offset);
    }

    /// Calls f(body) for each entry, in their order, and returns how many bytes lie in no entry.
    std::size_t for_each(containers::function_ref<void(bytes_view)> f) const {
        std::size_t lost = stored_.size();
        std::uint64_t newest = 0;
        for (const run& each : runs_) {
            const bool is_surely_own = each.begin == 0 || each.end == stored_.size();
            if (!is_surely_own && !fits(each, newest)) continue;
            for (const bytes_view body : bodies_of(each)) f(body);
            if (each.has_updates()) newest = each.updates.last;
            lost -= each.end - each.begin;
        }
        return lost;
    }

private:
    using log_frame = storage::detail::log_frame;

    struct run {
        std::size_t begin = 0; ///< in the record
        std::size_t end = 0;
        std::size_t first_body = 0; ///< in bodies_
        std::size_t body_count = 0;
        update_range updates = {}; ///< the numbers of its first and its last update

        bool has_updates() const { return updates.last != 0; }
    };

    /// Reads the run at `begin`, which may be empty, and returns where the next one begins.
    std::size_t read_run(std::size_t begin) {
        run found{begin, begin, bodies_.size()};
        std::uint64_t link =
            begin == 0 ? document_format.first_link : storage::detail::link_before(stored_, begin);
        std::size_t next = stored_.size();
        while (found.end < stored_.size()) {
            auto frame = search_.good_frame(found.end, link);
            if (!frame) frame = search_.frame_with_bad_link(found.end, link);
            if (!frame) {
                next = next_after(found.end);
                frame = log_frame::between(stored_, found.end, next, link); // has a bad length
            }
            if (!frame) break;
            add(*frame, found);
            link = frame->link;
        }
        if (found.body_count != 0) runs_.push_back(found);
        if (found.has_updates()) last_with_updates_ = found;
        if (found.end == stored_.size()) return found.end;
        const auto bad = log_frame::at(stored_, found.end);
        return bad && has_in_value(*bad, next) ? bad->end : next;
    }
    void add(const log_frame& frame, run& to) {
        bodies_.push_back(frame.body);
        ++to.body_count;
        to.end = frame.end;
        const auto entry = document_entry::parse(frame.body);
        if (!entry || entry->what != document_entry::kind::update) return;
        if (!to.has_updates()) to.updates.first = entry->numbers.last;
        to.updates.last = entry->numbers.last;
    }

    /// The offset of the next readable frame behind the bad one at `bad`; else the record's size.
    std::size_t next_after(std::size_t bad) {
        // A search would pass over a frame with a bad link, and over the one that confirms it.
        const auto frame = log_frame::at(stored_, bad);
        const bool leads_to_bad_link = frame && !search_.good_frame(frame->end, frame->link) &&
                                       search_.frame_with_bad_link(frame->end, frame->link);
        return leads_to_bad_link ? frame->end : search_.next_after(bad);
    }
    /// Whether the good frame at `inner` is only a part of the value of a bad one.
    bool has_in_value(const log_frame& outer, std::size_t inner) {
        if (outer.end <= inner || !document_entry::is_plausible(outer.body)) return false;
        if (outer.end != stored_.size() && !search_.good_frame(outer.end, outer.link)) return false;
        // A damaged length can lead to a later frame by chance. The chain then reaches that too.
        auto frame = search_.good_frame(inner, storage::detail::link_before(stored_, inner));
        while (frame && frame->end < outer.end) frame = search_.good_frame(frame->end, frame->link);
        return !frame;
    }

    /// Whether the run has entries of this type of state, and updates that lie between the
    /// `newest` so far and those of the last run.
    bool fits(const run& each, std::uint64_t newest) const {
        if (each.has_updates()) {
            const std::uint64_t later = last_with_updates_.updates.first;
            const bool has_later = each.begin < last_with_updates_.begin && newest < later;
            if (each.updates.first <= newest || (has_later && each.updates.last >= later))
                return false;
        }
        for (const bytes_view body : bodies_of(each)) {
            const auto entry = document_entry::parse(body);
            if (!entry || (entry->has_value() && !is_value_(entry->payload))) return false;
        }
        return true;
    }
    std::span<const bytes_view> bodies_of(const run& each) const {
        return {bodies_.data() + each.first_body, each.body_count};
    }

    bytes_view stored_;
    value_test is_value_;
    storage::detail::frame_search search_;
    containers::column<bytes_view> bodies_;
    containers::column<run> runs_;
    run last_with_updates_;
};

} // namespace joinery::gossip::detail
