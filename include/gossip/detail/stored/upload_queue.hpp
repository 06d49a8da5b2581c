// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "../sync/port.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The order in which the entries of a delta are sent, if they go apart (D11). Those that it writes
/// come before those that it removes, and a new node comes before the nodes below it.
///
/// Invariant  nothing follows a refused entry that must not arrive without it.
class upload_queue {
public:
    using id_list = std::vector<crdt::entry_id>;

    /// `placed` are the placements among `written` whose parent the server lacks.
    upload_queue(const id_list& written, id_list removed,
                 std::span<const crdt::detail::tree_edits::placement> placed)
        : removed_(std::move(removed)) {
        for (const auto& [node, parent] : placed) children_[parent].push_back(node);
        waiting_ = parents_first(written);
        begin_removals_if_due();
    }

    /// What may be sent now; empty at the end.
    id_span next() const { return id_span(waiting_).subspan(sent_); }
    const id_list& refused() const { return refused_; }
    /// The removals that wait, for entries that were refused or have not been sent.
    const id_list& held_back() const { return removed_; }

    /// The server has taken so many of next().
    void on_accepted(std::size_t count) {
        sent_ += count;
        begin_removals_if_due();
    }
    void drop_removals() { removed_.clear(); }
    /// Passes over the first of next(), and all nodes below it.
    void refuse_first() {
        refused_.push_back(waiting_[sent_++]);
        refuse_below({&refused_.back(), 1});
    }
    /// Passes over all nodes that are placed below these.
    void refuse_below(id_span parents) {
        containers::tree_set<crdt::entry_id> below;
        for (id_list unvisited(parents.begin(), parents.end()); !unvisited.empty();) {
            const auto found = children_.find(unvisited.back());
            unvisited.pop_back();
            if (found == children_.end()) continue;
            for (const crdt::entry_id child : found->second) {
                below.insert(child);
                unvisited.push_back(child);
            }
            children_.erase(found);
        }
        if (below.empty()) return;
        id_list rest;
        for (const crdt::entry_id id : next()) (below.contains(id) ? refused_ : rest).push_back(id);
        waiting_ = std::move(rest);
        sent_ = 0;
    }

private:
    void begin_removals_if_due() {
        if (!next().empty() || !refused_.empty()) return;
        waiting_ = std::exchange(removed_, {});
        sent_ = 0;
    }

    /// Kahn's topological sort. It keeps the order of the entries that have no new parent.
    id_list parents_first(const id_list& written) const {
        if (children_.empty()) return written;
        containers::tree_map<crdt::entry_id, std::size_t> unsent_parents;
        for (const crdt::entry_id parent : written)
            for (const crdt::entry_id child : children_of(parent)) ++unsent_parents[child];

        id_list order;
        for (const crdt::entry_id id : written)
            if (!unsent_parents.contains(id)) order.push_back(id);
        for (std::size_t i = 0; i < order.size(); ++i)
            for (const crdt::entry_id child : children_of(order[i]))
                if (--unsent_parents[child] == 0) order.push_back(child);
        // Concurrent moves can close a ring of new nodes, which has no first one.
        for (const bool are_parents : {true, false})
            for (const auto& [node, count] : unsent_parents)
                if (count != 0 && children_.contains(node) == are_parents) order.push_back(node);
        return order;
    }
    id_span children_of(crdt::entry_id parent) const {
        const auto found = children_.find(parent);
        if (found == children_.end()) return {};
        return {found->second.data(), found->second.size()};
    }

    containers::tree_map<crdt::entry_id, containers::column<crdt::entry_id>> children_;
    id_list waiting_;
    std::size_t sent_ = 0; ///< of those
    id_list removed_;
    id_list refused_;
};

} // namespace joinery::gossip::detail
