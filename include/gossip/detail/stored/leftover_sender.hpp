// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../sync/client.hpp"
#include "entry_upload.hpp"
#include "push_schedule.hpp"
#include "store_core.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Sends the *leftovers*: what the server lacks, apart from the updates that are pushed. They are
/// folded updates, imports, the writes of peers, and what a restored server has lost.
///
/// State      the leftovers, and what the server holds in their place.
/// Invariant  they are cut from the state without the pushed updates, so no part of one leaves.
///            What the server refuses of them becomes the remainder, a refused update (D19).
class leftover_sender {
public:
    /// What a comparison is sure to cover, if it begins now.
    struct coverage {
        document_outbox updates; ///< those that are not pushed
        std::uint64_t tree_imports = 0;

        static coverage of(const store_core& store) {
            return {store.outbox().without(&unsent_update::is_pushed), store.tree_imports()};
        }
    };

    leftover_sender(store_core& store, sync_client& comparison, coverage covered)
        : covered_(std::move(covered)),
          sizes_(comparison.sizes()),
          is_comparison_whole_(!comparison.has_gap() && !comparison.has_extra_fields()) {
        sync_client::findings found = comparison.take_findings();
        if (!found.remote) return;
        part lacking = find_lacking(store, found, comparison.has_gap());
        if (lacking->is_bottom()) return;
        lacking_ = std::move(lacking);
        remote_ = std::move(found.remote);
        unsent_parents_ = store.parents_of(*lacking_);
    }

    /// Whether one lies below a node of an update that has not been pushed. If they are sent all
    /// the same, it counts as refused.
    bool needs_pending_update() const { return unsent_parents_.has_pending; }
    sync_outcome outcome() const { return entries_ ? entries_->outcome() : outcome_; }
    /// After the end: whether it has stopped before all but the remainder was tried.
    bool is_cut_short() const { return is_cut_short_; }
    /// After the end: whether the server has all of them that are not in the remainder.
    bool is_whole() const { return is_comparison_whole_ && has_read_all_ && !is_cut_short_; }

    /// The delta of the next message. At the end it marks the updates, and returns nothing.
    std::optional<sync_blob> next(store_core& store) {
        if (lacking_ && unsent_parents_.nodes.empty() && lacking_->bytes() <= sizes_.entry_bytes())
            return lacking_->encode();
        if (lacking_) begin_entries(store);
        if (entries_ && entries_->refusals() < max_refusals)
            if (auto blob = entries_->next()) return blob;
        settle(store);
        return std::nullopt;
    }
    /// A server that could not read the message has said message_too_large.
    void on_reply(store_core& store, sync_outcome said) {
        if (entries_) {
            entries_->on_reply(said);
        } else if (is_taken(said)) {
            outcome_ = said;
            lacking_ = nullptr;
        } else {
            begin_entries(store);
        }
        has_read_all_ = has_read_all_ && (said == sync_outcome::ok || !is_taken(said));
    }

private:
    using part = sync_part::pointer;
    using id_list = entry_upload::id_list;

    part find_lacking(store_core& store, sync_client::findings& found, bool has_gap) const {
        const part asked = found.remote->dots();
        if (!has_gap) asked->merge(*found.cancelled); // Y6
        const auto cut_from = [&](const sync_port& state) {
            part all = state.fragment(found.ids);
            all->merge(*state.cancelled_among(*asked));
            return all;
        };
        const auto without_remote = [&](part all) {
            return found.remote->is_bottom() ? std::move(all) : all->without(*found.remote);
        };
        part lacking = without_remote(cut_from(store.port()));
        const document_outbox pushed = store.outbox().only(&unsent_update::is_pushed);
        if (pushed.empty() || (covered_.updates.empty() && lacking->is_bottom())) return lacking;
        record_values& values = store.values();
        const part updates = values.join_of(pushed.all());
        if (covered_.updates.empty() && lacking->is_within(*updates)) return store.port().bottom();

        // The comparison cannot find an entry that an unsent update has erased.
        const id_list hidden = values.base().changed_by(*updates->dots());
        found.ids.insert(found.ids.end(), hidden.begin(), hidden.end());
        const part remainder =
            values.join_of(store.outbox().only(&unsent_update::is_remainder).all());
        asked->merge(*remainder->dots());
        lacking = cut_from(values.base());
        lacking->merge(*remainder);
        return without_remote(std::move(lacking));
    }

    void begin_entries(store_core& store) {
        const auto server = store.port().port_of(std::move(remote_));
        if (const auto* const remainder = store.outbox().first(&unsent_update::is_remainder))
            refused_entries_ =
                entries_from_anywhere(*store.values().delta_of(*remainder), *server, store.draw());
        entries_.emplace(std::move(lacking_), *server, sizes_,
                         entry_upload::unsent_parts{unsent_parents_.nodes, refused_entries_,
                                                    unsent_writes(store)});
    }
    static std::unique_ptr<sync_port> unsent_writes(store_core& store) {
        part all = store.port().bottom();
        for (const unsent_update& each : store.outbox().all()) {
            if (!each.is_pushed()) continue;
            const part delta = store.values().delta_of(each);
            all->merge(*delta->entries(delta->overwritable_ids()));
        }
        return store.port().port_of(std::move(all));
    }
    /// A session may stop before it has tried them all, so each begins at another place (D16).
    static id_list entries_from_anywhere(const sync_part& delta, const sync_port& server,
                                         std::uint64_t random) {
        const crdt::id_set all(server.changed_by(delta));
        id_list ids(all.ids().begin(), all.ids().end());
        if (ids.empty()) return ids;
        std::rotate(ids.begin(), ids.begin() + static_cast<std::ptrdiff_t>(random % ids.size()),
                    ids.end());
        return ids;
    }

    void settle(store_core& store) {
        // Another session has judged the leftovers meanwhile, and has seen more of them.
        const unsent_update* const remainder = store.outbox().first(&unsent_update::is_remainder);
        const bool is_outdated =
            remainder != nullptr && covered_.updates.find(remainder->numbers.last) == nullptr;
        leftovers_result result{store.port().bottom(), store.port().bottom()};
        if (entries_) {
            // What was not tried is not refused, unless it has been before.
            entries_->refuse_below(untried_of_remainder());
            const id_list still_refused = untried_of_remainder();
            is_cut_short_ = still_refused.size() < entries_->untried().size();
            result.remainder = entries_->remainder(still_refused);
            result.replaced = entries_->replaced_by_remainder(still_refused);
        }
        if (is_whole()) {
            for (const unsent_update& each : covered_.updates.all())
                if (each.is_remainder() || each.numbers.last > store.last_with_unknown_fields())
                    result.delivered.add(each);
        }
        if (!is_cut_short_) result.tree_imports = covered_.tree_imports;
        if (!is_outdated) store.settle_leftovers(result);
    }
    id_list untried_of_remainder() const {
        const crdt::id_set refused_before(refused_entries_);
        id_list ids;
        for (const crdt::entry_id id : entries_->untried())
            if (refused_before.contains(id)) ids.push_back(id);
        return ids;
    }

    coverage covered_;
    sync_sizes sizes_;
    part lacking_; ///< while they are tried in one message
    part remote_;
    prerequisites::unsent_parents unsent_parents_;
    id_list refused_entries_; ///< of the remainder so far
    std::optional<entry_upload> entries_;
    sync_outcome outcome_ = sync_outcome::ok;
    bool is_comparison_whole_;
    bool has_read_all_ = true; ///< the server, of what it has taken
    bool is_cut_short_ = false;
};

} // namespace joinery::gossip::detail
