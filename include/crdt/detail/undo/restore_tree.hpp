// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../tree/tree_store.hpp"
#include "step_dots.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace joinery::crdt::detail {

/// Reverts a step in an ordered tree.
///
/// Value      a node returns under its name, to its old parent and position, in a new turn.
/// Invariant  a node that exists before and after stays where it is, if its move would hide it or
///            close a ring. That is judged with all other changes of the undo in effect.
/// Cost       O(log n) for each node of the step, and for each of their ancestors and children.
template <class Node>
class tree_restorer {
    using store = tree_store<Node>;
    using vertex = tree_vertex<Node>;

public:
    tree_restorer(const store& live, const step_dots& step, reversal& undo, store& into)
        : live_(live), index_(tree_access::index(live)), step_(step), undo_(undo), into_(into) {}

    void restore(const store& cancelled) {
        for (const auto& [name, entry] : tree_access::dots(cancelled).entries())
            plan(name, node_summary<Node>(&entry));
        live_.for_each_in(step_.minted, [&](const dot&, const auto& view) {
            if (!plans_.contains(*view.key)) plan(*view.key, {});
        });
        for (const auto& each : plans_) trace(each.first);
        for (const auto& [name, each] : plans_) carry_out(name, each);
    }

private:
    /// What the undo does to one node.
    struct change {
        std::optional<dot> revived;      ///< the cancelled dot that said that it exists
        dotted_placement<Node> restored; ///< a cancelled placement that returns
        dotted_placement<Node> target;   ///< none if it will not exist
        std::uint64_t turn = 0;          ///< the greatest of its placements, old and present
        bool is_move = false;            ///< it exists before and after, with another placement
        bool stays = false;              ///< its move is refused
    };
    /// Where the parents of a node lead once the undo is done.
    struct route {
        bool is_known = false; ///< false while the node is on the way that is being traced
        bool is_shown = false;
        std::uint64_t turn = 0; ///< the greatest on the way, its own included
    };

    const auto* entry_of(const Node& name) const { return tree_access::dots(live_).below(name); }

    void plan(const Node& name, const node_summary<Node>& old) {
        const auto* const entry = entry_of(name);
        const node_summary<Node> now(entry);
        const node_summary<Node> mine(entry,
                                      [&](const dot& d) { return step_.minted.contains(d); });
        const node_summary<Node> rest(entry,
                                      [&](const dot& d) { return !step_.minted.contains(d); });
        const node_summary<Node> later(entry, [&](const dot& d) { return step_.is_later(d); });

        change& planned = plans_[name];
        if (!rest.existence) planned.revived = old.existence;
        const bool is_erased_since = !mine.winner && step_.overwritten.contains(old.winner.source);
        if (old.winner.beats(rest.winner) && !later.winner && (planned.revived || !is_erased_since))
            planned.restored = old.winner;
        const bool will_exist = rest.existence || planned.revived;
        if (will_exist) planned.target = planned.restored ? planned.restored : rest.winner;
        planned.turn = (std::max)(now.winner ? now.winner->turn : 0, //
                                  old.winner ? old.winner->turn : 0);
        planned.is_move = now.place() && will_exist && planned.target.value != now.winner.value;
    }

    /// The plan of a node whose placement changes, or which comes or goes; else null.
    change* change_of(const Node& name) {
        const auto found = plans_.find(name);
        if (found == plans_.end() || found->second.stays) return nullptr;
        const vertex* const now = index_.find(name);
        const auto* const place = now != nullptr ? now->place.value : nullptr;
        return found->second.target.value != place ? &found->second : nullptr;
    }

    /// Finds the route of a node and of its ancestors, and refuses the moves that break it.
    void trace(const Node& start) {
        std::vector<const Node*> way;
        for (const Node* next = &start;;) {
            const route end = climb(next, way);
            const std::size_t mover = end.is_shown ? way.size() : last_mover(way, next, end);
            if (mover == way.size()) return finish(way, end);
            plans_.at(*way[mover]).stays = true;
            next = way[mover];
            for (; way.size() > mover + 1 && end.is_known; way.pop_back())
                routes_.at(*way.back()) = end;
            for (; way.size() > mover; way.pop_back()) routes_.erase(*way.back());
        }
    }
    /// Appends `next` and its ancestors to `way`, and returns the route at which that ends. If that
    /// is not known, they form a ring, which begins at `next`.
    route climb(const Node*& next, std::vector<const Node*>& way) {
        while (next != nullptr) {
            const auto [met, is_new] = routes_.try_emplace(*next);
            if (!is_new) return met->second;
            way.push_back(next);
            if (const change* const planned = change_of(*next)) {
                if (!planned->target) return {true, false, 0};
                next = planned->target->parent ? &*planned->target->parent : nullptr;
            } else {
                const vertex* const now = index_.find(*next);
                if (now == nullptr || !now->place) return {true, false, 0};
                next = now->above->name;
            }
        }
        return {true, true, 0};
    }
    /// The index of the last move on a way that is hidden, or in the ring that begins at `next`;
    /// way.size() if there is none.
    std::size_t last_mover(const std::vector<const Node*>& way, const Node* next, route end) {
        for (std::size_t i = way.size(); i-- != 0;) {
            const change* const planned = change_of(*way[i]);
            if (planned != nullptr && planned->is_move) return i;
            if (!end.is_known && *way[i] == *next) break;
        }
        return way.size();
    }
    void finish(std::vector<const Node*>& way, route above) {
        if (!above.is_known) above = {true, true, 0}; // a ring of revived nodes shows itself
        for (; !way.empty(); way.pop_back()) {
            const Node& name = *way.back();
            const auto planned = plans_.find(name);
            if (planned != plans_.end() && planned->second.restored && !planned->second.stays)
                above.turn = next_turn((std::max)(above.turn, planned->second.turn));
            else if (const auto now = node_summary<Node>(entry_of(name)).winner)
                above.turn = (std::max)(above.turn, now->turn);
            routes_.at(name) = above;
        }
    }

    /// Whether a node is in the tree, and the undo leaves one of its children below it.
    bool keeps_child(const Node& name) {
        bool keeps = false;
        if (const vertex* const now = index_.find_shown(name))
            now->children.for_each(
                [&](const vertex& child) { keeps = keeps || change_of(*child.name) == nullptr; });
        return keeps;
    }

    void carry_out(const Node& name, const change& planned) {
        if (planned.stays) {
            entry_of(name)->for_each([&](const dot& d, const auto&) { undo_.kept.add(d); });
            return;
        }
        if (!planned.target && keeps_child(name)) undo_.hides_node = true;
        if (planned.revived) put(undo_.fresh.mint(*planned.revived), name, {});
        if (const auto& old = planned.restored) {
            const std::uint64_t turn = (std::max)(routes_.at(name).turn, next_turn(planned.turn));
            put(undo_.fresh.mint(old.source), name, {turn, old->parent, old->position});
        }
        const vertex* const now = index_.find(name);
        if (now != nullptr && now->ring != nullptr && change_of(name) != nullptr) pin(*now->ring);
    }
    /// As a move does, an undo that takes a node out of a ring leaves the ring's top at the top.
    /// That holds too if the top ceases to exist but keeps its placement, since a redo revives it.
    void pin(const vertex& ring_top) {
        const Node& name = *ring_top.name;
        const auto shown = ring_top.place->at_top();
        const change* const planned = change_of(name);
        const bool loses_placement =
            planned != nullptr &&
            (planned->restored || step_.minted.contains(ring_top.place.source));
        if (loses_placement || into_.has_leaf({&name, {&shown}})) return;
        for (const auto& [d, old] : entry_of(name)->payloads())
            if (!old.is_existence()) undo_.pinned.add(d);
        undo_.pins.add(undo_.fresh.next());
        put(undo_.fresh.mint(ring_top.place.source), name, shown);
    }
    void put(const dot& d, const Node& name, const placement<Node>& value) {
        into_.put(d, {&name, {&value}});
    }

    const store& live_;
    const tree_index<Node>& index_;
    const step_dots& step_;
    reversal& undo_;
    store& into_;
    std::map<Node, change> plans_;
    std::map<Node, route> routes_;
};

} // namespace joinery::crdt::detail
