// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "record_values.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Some of the unsent updates: the remainder, and those with lower numbers than `end`.
struct older_updates {
    record_values& values;
    const document_outbox& outbox; ///< that of the record, perhaps with other marks
    std::uint64_t end = UINT64_MAX;
};

/// An index of what the unsent updates do to the nodes of trees.
///
/// State      for each node, the updates that insert, place and erase it. Some of those may have
///            been sent since, and are passed over.
/// Cost       each update is decoded once. Those that change a tree are decoded again for a
///            question about erasures, whenever the trees of the base have changed.
class unsent_nodes {
public:
    using id_list = std::vector<crdt::entry_id>;

    /// Must come before the other calls, whenever there may be new updates.
    void catch_up(const record_values& values) {
        const document_outbox& outbox = values.outbox();
        if (!inserted_) {
            inserted_ = values.port().port_of(values.port().bottom());
            if (const unsent_update* const remainder = outbox.first(&unsent_update::is_remainder)) {
                remainder_ = remainder->numbers.last;
                index(*remainder, values);
            }
        }
        for (const unsent_update& each : outbox.within({indexed_end_, UINT64_MAX})) {
            if (each.is_pushed()) index(each, values);
            indexed_end_ = each.numbers.last + 1;
        }
    }

    /// The newest that inserts the node; null if none does.
    const unsent_update* inserter_of(crdt::entry_id node, const older_updates& among) const {
        return newest(inserters_, node, among);
    }
    /// The newest that changes any tree; null if none does.
    const unsent_update* last_editor(const older_updates& among) const {
        return newest(editors_, among);
    }

    /// The nodes of the base, or of an unsent update, that the delta erases.
    id_list erased_by(const sync_part& delta, const sync_port& base) const {
        id_list erased;
        for (const sync_port* state : {&base, &std::as_const(*inserted_)}) {
            // A node comes once for each of its insertions, and the delta may have seen only some.
            const sync_part::pointer entries = state->fragment(state->changed_by(delta));
            id_list before = entries->tree_edits().inserted;
            entries->merge(delta);
            id_list after = entries->tree_edits().inserted;
            std::ranges::sort(before);
            std::ranges::sort(after);
            std::ranges::set_difference(before, after, std::back_inserter(erased));
        }
        return erased;
    }

    /// Whether one erases the node, and has not been refused.
    bool has_pending_eraser(crdt::entry_id node, const older_updates& among) {
        index_old_parents(among);
        const auto found = erasers_.find(node);
        if (found == erasers_.end()) return false;
        return std::ranges::any_of(those_among(found->second, among), [&](std::uint64_t number) {
            const unsent_update* const update = among.outbox.find(number);
            return update != nullptr && !update->is_refused();
        });
    }

    /// The numbers of the updates that move a node away from below these erased ones.
    std::vector<std::uint64_t> movers_from(id_list parents, const older_updates& among) {
        index_old_parents(among);
        std::vector<std::uint64_t> movers;
        containers::tree_set<crdt::entry_id> erased;
        for (const crdt::entry_id node : parents) erased.insert(node);
        while (!parents.empty()) {
            const auto children = old_children_.find(parents.back());
            parents.pop_back();
            if (children == old_children_.end()) continue;
            for (const auto& [child, placer] : children->second) {
                if (erased.contains(child) || !is_among(placer, among)) continue;
                std::uint64_t settled = order_of(placer);
                if (const unsent_update* const eraser = newest(erasers_, child, among)) {
                    erased.insert(child); // the server may still have it, and what was below it
                    parents.push_back(child);
                    settled = (std::max)(settled, order_of(eraser->numbers.last));
                }
                const unsent_update* const mover = newest(placers_, child, among);
                if (mover != nullptr && order_of(mover->numbers.last) > settled)
                    movers.push_back(mover->numbers.last);
            }
        }
        return movers;
    }

private:
    using numbers = containers::column<std::uint64_t>; ///< of updates, from old to new
    using lists = containers::tree_map<crdt::entry_id, numbers>;
    static constexpr std::uint64_t of_base = 0;

    struct old_child {
        crdt::entry_id node;
        std::uint64_t placer;
    };

    /// The base comes first, then the remainder, and then the pushed updates.
    std::uint64_t order_of(std::uint64_t number) const {
        if (number == of_base) return 0;
        return number == remainder_ ? 1 : number + 1;
    }
    bool is_among(std::uint64_t number, const older_updates& among) const {
        return number == remainder_ || number < among.end;
    }
    std::span<const std::uint64_t> those_among(const numbers& all,
                                               const older_updates& among) const {
        const auto is_older = [&](std::uint64_t each) { return is_among(each, among); };
        return {all.begin(), std::partition_point(all.begin(), all.end(), is_older)};
    }
    const unsent_update* newest(const numbers& all, const older_updates& among) const {
        for (auto left = those_among(all, among); !left.empty(); left = left.first(left.size() - 1))
            if (const auto* update = among.outbox.find(left.back()); update && update->is_apart())
                return update;
        return nullptr;
    }
    const unsent_update* newest(const lists& index, crdt::entry_id node,
                                const older_updates& among) const {
        const auto found = index.find(node);
        return found == index.end() ? nullptr : newest(found->second, among);
    }

    void index(const unsent_update& update, const record_values& values) {
        const sync_part::pointer delta = values.delta_of(update);
        const crdt::detail::tree_edits edits = delta->tree_edits();
        const std::uint64_t number = update.numbers.last;
        if (!edits.empty()) editors_.push_back(number);
        if (!edits.inserted.empty()) inserted_->merge(delta->entries(edits.inserted));
        for (const crdt::entry_id node : edits.inserted) inserters_[node].push_back(number);
        for (const auto& each : edits.placed) placers_[each.node].push_back(number);
    }

    /// Finds where the server may have the nodes that the updates place or erase.
    void index_old_parents(const older_updates& among) {
        const sync_port& base = among.values.base();
        if (base_revision_ != among.values.base_revision()) {
            old_children_.clear();
            erasers_.clear();
            located_editors_ = 0;
            base_revision_ = among.values.base_revision();
        }
        const std::span<const std::uint64_t> editors = those_among(editors_, among);
        if (editors.size() <= located_editors_) return;
        id_list nodes;
        for (const std::uint64_t number : editors.subspan(located_editors_)) {
            const unsent_update* const update = among.outbox.find(number);
            if (update == nullptr) continue;
            const sync_part::pointer delta = among.values.delta_of(*update);
            const crdt::detail::tree_edits edits = delta->tree_edits();
            for (const auto& [node, parent] : edits.placed) {
                old_children_[parent].push_back({node, number});
                nodes.push_back(node);
            }
            if (!edits.may_erase) continue;
            for (const crdt::entry_id node : erased_by(*delta, base)) {
                erasers_[node].push_back(number);
                nodes.push_back(node);
            }
        }
        for (const auto& [node, parent] : base.fragment(nodes)->tree_edits().placed)
            old_children_[parent].push_back({node, of_base});
        located_editors_ = editors.size();
    }

    numbers editors_;
    lists inserters_, placers_;
    std::unique_ptr<sync_port> inserted_; ///< the new nodes, as the updates have inserted them
    std::uint64_t remainder_ = 0;
    std::uint64_t indexed_end_ = 0; ///< one more than the last number that it has looked at

    /// The nodes that the editors change, by each parent that the base or an editor gives them.
    containers::tree_map<crdt::entry_id, containers::column<old_child>> old_children_;
    lists erasers_;
    std::size_t located_editors_ = 0; ///< how many editors these two cover, from the first
    std::uint64_t base_revision_ = 0;
};

} // namespace joinery::gossip::detail
