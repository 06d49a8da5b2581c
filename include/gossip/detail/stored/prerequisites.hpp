// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "record_values.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Finds the unsent updates without which a delta would hide a node of a tree (D9). It *needs*:
///
/// - an older one that inserts a node that it places, or the parent of that;
/// - an older one that moves a node away from a parent that it erases;
/// - a later, refused one that inserts a node again that it erases.
///
/// State      for each node, the unsent updates that insert and that place it. Some of those may
///            have been sent since.
/// Cost       each update is decoded once for that, and only if a delta changes a tree.
class prerequisites {
public:
    /// Joins what the delta needs of the updates before `number` into it, and what those need.
    /// Returns whether there is any.
    bool add_to(sync_part& delta, std::uint64_t number, record_values& values) {
        const document_outbox& outbox = values.outbox();
        containers::tree_set<std::uint64_t> added;
        for (numbers waiting = needed_by(delta, {values, outbox, number}); !waiting.empty();) {
            const unsent_update& next = *outbox.find(waiting.back());
            waiting.pop_back();
            if (added.contains(next.numbers.last)) continue;
            added.insert(next.numbers.last);
            sync_part::pointer needed = values.delta_of(next);
            if (next.is_remainder()) needed = nodes_of(*needed); // its removals must wait
            // A remainder also has the leftovers that lie below the nodes of refused updates.
            const std::uint64_t before = next.is_remainder() ? UINT64_MAX : next.numbers.last;
            const numbers more = needed_by(*needed, {values, outbox, before});
            waiting.append(more.begin(), more.end());
            delta.merge(*needed);
        }
        return !added.empty();
    }

    /// The outbox, in which an update that needs a refused one is refused too.
    document_outbox judged(record_values& values) {
        document_outbox result = values.outbox();
        if (!values.port().has_trees() || !result.has(&unsent_update::is_refused)) return result;
        const auto is_refused = [&](std::uint64_t number) {
            return result.find(number)->is_refused();
        };
        // An update can need a later one, so a pass that finds any is repeated.
        for (bool has_found = true; std::exchange(has_found, false);)
            for (const unsent_update& each : result.all()) {
                if (!each.is_pushed() || each.is_refused()) continue;
                const query older{values, result, each.numbers.last};
                if (std::ranges::none_of(needed_by(*values.delta_of(each), older), is_refused))
                    continue;
                result.set_status(each.numbers, update_status::refused);
                has_found = true;
            }
        return result;
    }

    /// Whether any pushed update changes a tree.
    bool has_tree_edits(record_values& values) {
        if (!values.port().has_trees()) return false;
        index_new_updates(values);
        const unsent_update* const last = newest(movers_, {values, values.outbox(), UINT64_MAX});
        return last != nullptr && last->is_pushed();
    }

    /// The parents of a leftover's nodes that only pushed updates insert.
    struct unsent_parents {
        std::vector<crdt::entry_id> nodes;
        bool has_pending = false; ///< the server has not refused all those updates
    };
    unsent_parents parents_of(const sync_part& leftovers, record_values& values) {
        unsent_parents found;
        if (!has_tree_edits(values)) return found;
        const crdt::detail::tree_edits edits = leftovers.tree_edits();
        const crdt::id_set inserted(edits.inserted);
        for (const auto& [node, parent] : edits.placed) {
            const unsent_update* const inserter =
                newest(inserters_, parent, {values, values.outbox(), UINT64_MAX});
            if (inserter == nullptr || inserted.contains(parent) || has_node(values.base(), parent))
                continue;
            found.nodes.push_back(parent);
            found.has_pending = found.has_pending || !inserter->is_refused();
        }
        return found;
    }

private:
    using numbers = containers::column<std::uint64_t>;
    using lists = containers::tree_map<crdt::entry_id, numbers>;

    /// The updates of `outbox` that are older than the one with the number `before`.
    struct query {
        record_values& values;
        const document_outbox& outbox;
        std::uint64_t before;
    };

    struct old_child {
        crdt::entry_id node;
        std::uint64_t placer; ///< 0 for the base
    };

    static sync_part::pointer nodes_of(const sync_part& delta) {
        crdt::detail::tree_edits edits = delta.tree_edits();
        for (const auto& each : edits.placed) edits.inserted.push_back(each.node);
        return delta.entries(edits.inserted);
    }
    static bool has_node(const sync_port& state, crdt::entry_id node) {
        return !state.fragment({&node, 1})->tree_edits().inserted.empty();
    }

    numbers needed_by(const sync_part& delta, const query& older) {
        numbers needed;
        const crdt::detail::tree_edits edits = delta.tree_edits();
        if (edits.empty()) return needed;
        const bool has_refused = edits.may_erase && older.outbox.has(&unsent_update::is_refused);
        if (!has_refused && !older.outbox.has_older_than(older.before)) return needed;
        index_new_updates(older.values);

        const crdt::id_set inserted(edits.inserted);
        const auto require = [&](crdt::entry_id node) {
            const unsent_update* const inserter = newest(inserters_, node, older);
            if (inserter == nullptr || inserted.contains(node)) return;
            // Every device may insert the same node, such as a trash.
            if (!inserter->is_refused() || !has_node(older.values.base(), node))
                needed.push_back(inserter->numbers.last);
        };
        for (const auto& [node, parent] : edits.placed) {
            require(node);
            require(parent);
        }
        if (!edits.may_erase || (!has_refused && newest(movers_, older) == nullptr)) return needed;
        const std::vector<crdt::entry_id> erased = erased_by(delta, older.values.base());
        add_movers(erased, older, needed);
        // Updates below such a node may have passed, since the base still has it.
        for (const crdt::entry_id node : erased) {
            const unsent_update* const inserter =
                newest(inserters_, node, {older.values, older.outbox, UINT64_MAX});
            if (inserter == nullptr || inserted.contains(node) || !inserter->is_pushed()) continue;
            if (inserter->is_refused() && inserter->numbers.last > older.before)
                needed.push_back(inserter->numbers.last);
        }
        return needed;
    }

    /// Adds the updates that move a node away from below these erased ones.
    void add_movers(std::vector<crdt::entry_id> parents, const query& older, numbers& needed) {
        containers::tree_set<crdt::entry_id> erased;
        for (const crdt::entry_id node : parents) erased.insert(node);
        index_old_parents(older);
        while (!parents.empty()) {
            const auto children = old_children_.find(parents.back());
            parents.pop_back();
            if (children == old_children_.end()) continue;
            for (const auto& [child, placer] : children->second) {
                if (erased.contains(child) || !is_among(placer, older)) continue;
                const unsent_update* const eraser = newest(erasers_, child, older);
                const unsent_update* const mover = newest(placers_, child, older);
                std::uint64_t settled = rank_of(placer);
                if (eraser != nullptr) { // the server may still have it, and what was below it
                    erased.insert(child);
                    parents.push_back(child);
                    settled = (std::max)(settled, rank_of(eraser->numbers.last));
                }
                if (mover != nullptr && rank_of(mover->numbers.last) > settled)
                    needed.push_back(mover->numbers.last);
            }
        }
    }
    /// The nodes of the base, or of an unsent update, that the delta erases.
    std::vector<crdt::entry_id> erased_by(const sync_part& delta, const sync_port& base) const {
        std::vector<crdt::entry_id> erased;
        for (const sync_port* state : {&base, &std::as_const(*new_nodes_)}) {
            // A node comes once for each of its insertions, and the delta may have seen only some.
            const sync_part::pointer entries = state->fragment(state->changed_by(delta));
            std::vector<crdt::entry_id> before = entries->tree_edits().inserted;
            entries->merge(delta);
            std::vector<crdt::entry_id> after = entries->tree_edits().inserted;
            std::ranges::sort(before);
            std::ranges::sort(after);
            std::ranges::set_difference(before, after, std::back_inserter(erased));
        }
        return erased;
    }

    /// The base comes first, then the remainder, and then the pushed updates.
    std::uint64_t rank_of(std::uint64_t number) const {
        if (number == 0) return 0;
        return number == remainder_ ? 1 : number + 1;
    }
    bool is_among(std::uint64_t number, const query& older) const {
        return number == remainder_ || number < older.before;
    }
    std::span<const std::uint64_t> older_among(const numbers& all, const query& older) const {
        const auto is_older = [&](std::uint64_t each) { return is_among(each, older); };
        return {all.begin(), std::partition_point(all.begin(), all.end(), is_older)};
    }
    const unsent_update* newest(const numbers& all, const query& older) const {
        for (auto left = older_among(all, older); !left.empty(); left = left.first(left.size() - 1))
            if (const auto* update = older.outbox.find(left.back()); update && update->is_apart())
                return update;
        return nullptr;
    }
    const unsent_update* newest(const lists& index, crdt::entry_id node, const query& older) const {
        const auto found = index.find(node);
        return found == index.end() ? nullptr : newest(found->second, older);
    }

    void index_new_updates(const record_values& values) {
        const document_outbox& outbox = values.outbox();
        if (!new_nodes_) {
            new_nodes_ = values.port().port_of(values.port().bottom());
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
    void index(const unsent_update& update, const record_values& values) {
        const sync_part::pointer delta = values.delta_of(update);
        const crdt::detail::tree_edits edits = delta->tree_edits();
        if (!edits.inserted.empty()) new_nodes_->merge(delta->entries(edits.inserted));
        const std::uint64_t number = update.numbers.last;
        for (const crdt::entry_id node : edits.inserted) inserters_[node].push_back(number);
        for (const auto& each : edits.placed) placers_[each.node].push_back(number);
        if (!edits.placed.empty() || edits.may_erase) movers_.push_back(number);
    }

    /// Finds where the server may have the nodes that older updates place or erase.
    void index_old_parents(const query& older) {
        const sync_port& base = older.values.base();
        if (base_revision_ != older.values.base_revision()) {
            old_children_.clear();
            erasers_.clear();
            located_movers_ = 0;
            base_revision_ = older.values.base_revision();
        }
        const std::span<const std::uint64_t> movers = older_among(movers_, older);
        if (movers.size() <= located_movers_) return;
        std::vector<crdt::entry_id> nodes;
        for (const std::uint64_t number : movers.subspan(located_movers_)) {
            const unsent_update* const update = older.outbox.find(number);
            if (update == nullptr) continue;
            const sync_part::pointer delta = older.values.delta_of(*update);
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
            old_children_[parent].push_back({node, 0});
        located_movers_ = movers.size();
    }

    // The lists of numbers go from old to new.
    lists inserters_, placers_;
    numbers movers_;                       ///< the updates that place or erase any node
    std::unique_ptr<sync_port> new_nodes_; ///< as the updates have inserted them
    std::uint64_t remainder_ = 0;
    std::uint64_t indexed_end_ = 0; ///< one more than the last number that it has looked at

    /// By their parent in the base, or in one of the movers: the nodes that the movers change.
    containers::tree_map<crdt::entry_id, containers::column<old_child>> old_children_;
    lists erasers_;
    std::size_t located_movers_ = 0; ///< how many movers both cover, from the first
    std::uint64_t base_revision_ = 0;
};

} // namespace joinery::gossip::detail
