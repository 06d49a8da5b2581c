// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "record_values.hpp"
#include "unsent_nodes.hpp"

#include <algorithm>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

/// Finds the unsent updates without which a delta would hide a node of a tree (D9). It *needs* an
/// older one that inserts a node that it places, or the parent of that. It needs an older one that
/// moves a node away from a parent that it erases. If it was refused, it also needs a later one
/// that inserts a node again that it erases.
///
/// State      an index of the unsent updates, once a delta has changed a tree.
class prerequisites {
public:
    using numbers = std::vector<std::uint64_t>;

    /// Joins what the delta of the updates from `number` on needs into it, and what those need.
    /// Returns their numbers.
    numbers add_to(sync_part& delta, std::uint64_t number, record_values& values) {
        const document_outbox& outbox = values.outbox();
        const tree_edits own = delta.tree_edits();
        numbers waiting = needed_by(delta, own, {values, outbox, number});
        if (waiting.empty()) return {};
        const crdt::id_set moved_on(placed_nodes(own));
        containers::tree_set<std::uint64_t> added;
        while (!waiting.empty()) {
            const unsent_update& next = *outbox.find(waiting.back());
            waiting.pop_back();
            if (added.contains(next.numbers.last)) continue;
            added.insert(next.numbers.last);
            sync_part::pointer needed = values.delta_of(next);
            if (next.is_remainder()) needed = nodes_of(*needed); // its removals must wait
            tree_edits edits = needed->tree_edits();
            std::erase_if(edits.placed,
                          [&](const auto& each) { return moved_on.contains(each.node); });
            // A remainder also has the leftovers that lie below the nodes of refused updates.
            const std::uint64_t end = next.is_remainder() ? UINT64_MAX : next.numbers.last;
            const numbers more = needed_by(*needed, edits, {values, outbox, end});
            waiting.insert(waiting.end(), more.begin(), more.end());
            delta.merge(*needed);
        }
        numbers all;
        for (const std::uint64_t each : added) all.push_back(each);
        return all;
    }

    /// The outbox, in which an update that needs a refused one is refused too.
    document_outbox judged(record_values& values) {
        document_outbox result = values.outbox();
        if (!values.port().has_trees() || !result.has(&unsent_update::is_refused)) return result;
        const auto is_refused = [&](std::uint64_t number) {
            return result.find(number)->is_refused();
        };
        for (const unsent_update& each : result.all()) {
            if (!each.is_pushed() || each.is_refused()) continue;
            const sync_part::pointer delta = values.delta_of(each);
            const numbers needed =
                needed_by(*delta, delta->tree_edits(), {values, result, each.numbers.last});
            if (std::ranges::none_of(needed, is_refused)) continue;
            result.set_status(each.numbers, update_status::refused);
        }
        return result;
    }

    /// Whether any pushed update changes a tree.
    bool has_tree_edits(record_values& values) {
        if (!values.port().has_trees()) return false;
        nodes_.catch_up(values);
        const unsent_update* const last = nodes_.last_editor({values, values.outbox()});
        return last != nullptr && last->is_pushed();
    }

    /// The parents of the leftovers' nodes that only unsent updates insert.
    struct unsent_parents {
        std::vector<crdt::entry_id> nodes;
        bool has_pending = false; ///< the server has not refused all those updates
    };
    unsent_parents parents_of(const sync_part& leftovers, record_values& values) {
        unsent_parents found;
        if (!has_tree_edits(values)) return found;
        const tree_edits edits = leftovers.tree_edits();
        const crdt::id_set inserted(edits.inserted);
        for (const auto& [node, parent] : edits.placed) {
            const unsent_update* const inserter =
                nodes_.inserter_of(parent, {values, values.outbox()});
            if (inserter == nullptr || inserted.contains(parent)) continue;
            if (has_node(values.base(), parent)) continue;
            found.nodes.push_back(parent);
            found.has_pending = found.has_pending || !inserter->is_refused();
        }
        return found;
    }

private:
    using tree_edits = crdt::detail::tree_edits;

    static std::vector<crdt::entry_id> placed_nodes(const tree_edits& edits) {
        std::vector<crdt::entry_id> nodes;
        for (const auto& each : edits.placed) nodes.push_back(each.node);
        return nodes;
    }
    static sync_part::pointer nodes_of(const sync_part& delta) {
        const tree_edits edits = delta.tree_edits();
        std::vector<crdt::entry_id> nodes = placed_nodes(edits);
        nodes.insert(nodes.end(), edits.inserted.begin(), edits.inserted.end());
        return delta.entries(nodes);
    }
    static bool has_node(const sync_port& state, crdt::entry_id node) {
        return !state.fragment({&node, 1})->tree_edits().inserted.empty();
    }

    numbers needed_by(const sync_part& delta, const tree_edits& edits, const older_updates& older) {
        if (edits.empty()) return {};
        const unsent_update* const itself = older.outbox.find(older.end);
        const bool is_retry = itself != nullptr && itself->is_refused();
        if (!is_retry && !older.outbox.has_older_than(older.end)) return {};
        nodes_.catch_up(older.values);

        const crdt::id_set inserted(edits.inserted);
        numbers needed;
        if (edits.may_erase && (is_retry || nodes_.last_editor(older) != nullptr)) {
            std::vector<crdt::entry_id> erased = nodes_.erased_by(delta, older.values.base());
            // An undo cancels the old insertion of a node that it inserts again.
            std::erase_if(erased, [&](crdt::entry_id node) { return inserted.contains(node); });
            needed = nodes_.movers_from(erased, older);
            if (is_retry) add_later_inserters(erased, older, needed);
        }
        const auto require = [&](crdt::entry_id node) {
            const unsent_update* const inserter = nodes_.inserter_of(node, older);
            if (inserter == nullptr || inserted.contains(node)) return;
            if (!inserter->is_refused() || !stays_on_server(node, older))
                needed.push_back(inserter->numbers.last);
        };
        for (const auto& [node, parent] : edits.placed) {
            require(node);
            require(parent);
        }
        return needed;
    }
    /// Every device may insert the same node, such as a trash. And an undo inserts a node again
    /// whose erasure the server may have refused.
    bool stays_on_server(crdt::entry_id node, const older_updates& older) {
        return has_node(older.values.base(), node) && !nodes_.has_pending_eraser(node, older);
    }
    /// Updates below those nodes may have passed since the erasure was refused.
    void add_later_inserters(id_span erased, const older_updates& older, numbers& needed) const {
        for (const crdt::entry_id node : erased) {
            const unsent_update* const inserter =
                nodes_.inserter_of(node, {older.values, older.outbox});
            if (inserter != nullptr && inserter->is_pushed() && inserter->numbers.last > older.end)
                needed.push_back(inserter->numbers.last);
        }
    }

    unsent_nodes nodes_;
};

} // namespace joinery::gossip::detail
