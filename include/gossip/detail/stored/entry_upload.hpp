// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../sync/batches.hpp"
#include "upload_queue.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Sends a delta in whole entries (Y2), in three ranks: the entries that it writes; those that it
/// removes; and the cancellations of dots that the server does not hold. It halves a refused batch.
///
/// State      the delta; what the server holds under its entries; what is left to send.
/// Invariant  a rank begins only if the server has taken all of the earlier ones (D11).
class entry_upload {
public:
    using part = sync_part::pointer;
    using id_list = upload_queue::id_list;

    /// What the unsent updates have to do with the delta.
    struct unsent_parts {
        id_list refused_nodes = {};   ///< that the server lacks, and that the delta does not insert
        id_list refused_entries = {}; ///< of the delta; they go after the others, in this order
        /// What they have written. An entry that overwrites one of these also cancels it.
        std::unique_ptr<sync_port> written = {};
    };

    /// `server` has at least what the server holds under the entries of the delta.
    entry_upload(part delta, const sync_port& server, const sync_sizes& sizes, unsent_parts unsent)
        : entry_upload(*delta, server, crdt::id_set(server.changed_by(*delta)), unsent) {
        sizes_ = sizes;
        unsent_writes_ = std::move(unsent.written);
        source_ = server.port_of(std::move(delta));
        unseen_ = source_->cancelled_among(*source_->context())->without(*held_->context());
    }

    /// The delta of the next message; nothing at the end. An entry beyond the limits counts as
    /// refused. Call on_reply() after each delta.
    std::optional<sync_blob> next() {
        while (!queue_.next().empty()) {
            entry_cutter::batch batch = cut(queue_.next());
            count_ = std::max<std::size_t>(batch.count, 1);
            if (batch.count > 0) return std::move(batch.entries);
            on_refused(batch.outcome);
        }
        count_ = 0;
        return queue_.refused().empty() && !is_unseen_refused_ ? next_page() : std::nullopt;
    }
    /// A server that could not read the message has said message_too_large.
    void on_reply(sync_outcome said) {
        if (said == sync_outcome::message_too_large && use_least_size()) return;
        if (!is_taken(said)) return on_refused(said);
        note(said);
        if (said == sync_outcome::unknown_values) { // the later ranks may lack a replacement (Y6)
            queue_.drop_removals();
            unseen_ = source_->bottom();
        }
        if (count_ == 0) return pages_->pop_back();
        queue_.on_accepted(count_);
        max_count_ = (std::max)(max_count_, 2 * count_);
    }

    /// The worst that was said of any entry.
    sync_outcome outcome() const { return outcome_; }
    /// Whether the server has refused anything, even together with other entries.
    bool has_met_refusal() const { return has_met_refusal_; }
    /// How many entries the server has refused on their own.
    std::size_t refusals() const { return refusals_; }
    id_span untried() const { return queue_.next(); }
    /// Counts the untried nodes below these as refused.
    void refuse_below(id_span nodes) { queue_.refuse_below(nodes); }

    /// The refused entries and `more`, with the later ranks, which must not arrive without them.
    /// Bottom if there are none.
    part remainder(const id_list& more) const {
        const id_list ids = remainder_ids(more);
        if (ids.empty() && !is_unseen_refused_) return source_->bottom();
        part rest = with_cancellations(source_->fragment(ids), ids);
        rest->merge(*unseen_);
        return rest;
    }
    /// What the server holds under the entries of that remainder.
    part replaced_by_remainder(const id_list& more) const {
        return held_->fragment(remainder_ids(more));
    }

private:
    entry_upload(const sync_part& delta, const sync_port& server, const crdt::id_set& changed,
                 const unsent_parts& unsent)
        : held_(server.port_of(server.fragment(changed.ids()))),
          queue_(queue_of(delta, changed, unsent)) {
        queue_.refuse_below(unsent.refused_nodes);
        if (!queue_.refused().empty()) note(sync_outcome::rejected);
    }

    upload_queue queue_of(const sync_part& delta, const crdt::id_set& changed,
                          const unsent_parts& unsent) const {
        const crdt::id_set in_delta(delta.ids());
        const crdt::id_set tombstones(delta.tombstone_ids());
        const crdt::id_set goes_last(unsent.refused_entries);
        id_list written, removed;
        const auto add = [&](crdt::entry_id id) {
            const bool is_written = in_delta.contains(id) && !tombstones.contains(id);
            (is_written ? written : removed).push_back(id);
        };
        for (const crdt::entry_id id : changed.ids())
            if (!goes_last.contains(id)) add(id);
        for (const crdt::entry_id id : unsent.refused_entries)
            if (changed.contains(id)) add(id);

        crdt::detail::tree_edits edits = delta.tree_edits();
        const crdt::id_set old_nodes(held_->fragment(edits.inserted)->tree_edits().inserted);
        std::erase_if(edits.inserted, [&](crdt::entry_id id) { return old_nodes.contains(id); });
        edits.inserted.insert(edits.inserted.end(), unsent.refused_nodes.begin(),
                              unsent.refused_nodes.end());
        const crdt::id_set new_nodes(std::move(edits.inserted));
        std::erase_if(edits.placed, [&](const crdt::detail::tree_edits::placement& each) {
            return !new_nodes.contains(each.parent) || !changed.contains(each.node);
        });
        return {written, std::move(removed), edits.placed};
    }

    void note(sync_outcome outcome) { outcome_ = (std::max)(outcome_, outcome); }

    entry_cutter::batch cut(id_span ids) const {
        const auto finish = [&](part entries, id_span chosen) {
            return with_cancellations(std::move(entries), chosen);
        };
        entry_cutter cutter(*source_, sizes_, sync_direction::upload);
        return cutter.cut(ids.first((std::min)(ids.size(), max_count_)), finish);
    }
    part with_cancellations(part entries, id_span ids) const {
        for (const sync_port* replaced : {held_.get(), unsent_writes_.get()})
            if (replaced != nullptr && !ids.empty())
                entries->merge(*source_->cancelled_among(*replaced->held(ids)));
        return entries;
    }

    std::optional<sync_blob> next_page() {
        if (!pages_) {
            dot_pages all = dot_pages::of(*unseen_, *source_->bottom(), sizes_.dot_bytes());
            if (all.outcome != sync_outcome::ok) on_refused(all.outcome);
            pages_ = std::move(all.pages);
        }
        if (pages_->empty() || is_unseen_refused_) return std::nullopt;
        return pages_->back().dots;
    }

    void on_refused(sync_outcome said) {
        has_met_refusal_ = true;
        max_count_ = std::max<std::size_t>(count_ / 2, 1);
        if (count_ > 1) return;
        note(said);
        ++refusals_;
        if (count_ == 1)
            queue_.refuse_first();
        else
            is_unseen_refused_ = true;
    }
    /// The server may have lower limits, but none refuses the least max_message. False if the
    /// messages were that small already.
    bool use_least_size() {
        const std::uint64_t before = sizes_.max_message;
        sizes_ = sizes_.common_with({.max_message = 0});
        pages_.reset();
        return sizes_.max_message < before;
    }

    id_list remainder_ids(const id_list& more) const {
        id_list ids = queue_.refused();
        ids.insert(ids.end(), more.begin(), more.end());
        if (!ids.empty())
            ids.insert(ids.end(), queue_.held_back().begin(), queue_.held_back().end());
        return ids;
    }

    std::unique_ptr<sync_port> held_; ///< by the server, under the entries that the delta changes
    upload_queue queue_;
    std::unique_ptr<sync_port> source_;
    std::unique_ptr<sync_port> unsent_writes_;                 ///< may be null
    part unseen_;                                              ///< the third rank
    std::optional<containers::column<dot_pages::page>> pages_; ///< of that, once it has begun
    sync_sizes sizes_;
    std::size_t count_ = 0; ///< of the entries in the last message; 0 for a page
    std::size_t max_count_ = SIZE_MAX;
    std::size_t refusals_ = 0;
    sync_outcome outcome_ = sync_outcome::ok;
    bool has_met_refusal_ = false;
    bool is_unseen_refused_ = false;
};

} // namespace joinery::gossip::detail
