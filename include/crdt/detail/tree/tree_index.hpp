// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "placement.hpp"
#include "ranked_set.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// A node in a tree_index.
template <class Node>
struct tree_vertex : ranked_links<tree_vertex<Node>> {
    const Node* name = nullptr;   ///< null for the top
    dotted_placement<Node> place; ///< none for a node that is only named as a parent
    tree_vertex* above = nullptr; ///< its placement's parent; for the top of a ring, the top
    ranked_set<tree_vertex> children;
    tree_vertex* ring = nullptr; ///< the top of the ring that it lies on
    bool is_shown = false;       ///< whether `above` leads to the top

    /// The greatest turn from here to the top, and the index's epoch in which that was true.
    std::uint64_t greatest_turn = 0;
    std::uint64_t epoch = 0;

    std::optional<Node> parent() const {
        return above->name == nullptr ? std::nullopt : std::optional<Node>(*above->name);
    }
    friend bool operator<(const tree_vertex& a, const tree_vertex& b) {
        const int order = a.place->position.compare(b.place->position);
        return order != 0 ? order < 0 : *a.name < *b.name;
    }
};

/// The tree that a store of placements shows. It points into that store.
///
/// Value      each node that exists, below the parent of its winning placement. Where those close a
///            ring, the node whose placement beats the others stands at the top.
/// Invariant  it depends on the store alone, and not on the order of changes. `above` has no cycle.
/// Cost       building O(n log n); refresh O(log n) times the lesser of its depth and its subtree's
///            size, and O(subtree) if that comes into view or leaves it.
template <class Node>
class tree_index {
public:
    using vertex = tree_vertex<Node>;
    using entry = dot_fun<placement<Node>>;

    explicit tree_index(const dot_map<Node, entry>& store) : top_(std::make_unique<vertex>()) {
        top_->is_shown = true;
        // Parents are linked before their children, so that no link has to look for a ring twice.
        std::vector<vertex*> unlinked;
        for (const auto& stored : store.entries()) {
            const Node* name = &stored.first;
            while (name != nullptr && find(*name) == nullptr) {
                vertex& next = find_or_add(*name);
                next.place = node_summary<Node>(store.below(*name)).place();
                if (!next.place) break;
                unlinked.push_back(&next);
                name = next.place->parent ? &*next.place->parent : nullptr;
            }
            for (; !unlinked.empty(); unlinked.pop_back()) link(*unlinked.back());
        }
        credit_ = most_credit();
    }

    const vertex& top() const { return *top_; }
    /// The number of nodes that are shown.
    std::size_t size() const { return shown_; }
    const vertex* find(const Node& name) const {
        const auto found = vertices_.find(name);
        return found == vertices_.end() ? nullptr : &found->second;
    }
    /// The same, but null for a hidden node.
    const vertex* find_shown(const Node& name) const {
        const vertex* const found = find(name);
        return found != nullptr && found->is_shown ? found : nullptr;
    }
    /// The same, and the top for no name.
    const vertex* find_parent(const std::optional<Node>& name) const {
        return name ? find_shown(*name) : top_.get();
    }

    /// The greatest turn on the way from a shown node to the top.
    std::uint64_t greatest_turn(const Node& name) {
        vertex& start = vertices_.find(name)->second;
        stale_.clear();
        for (vertex* at = &start; at != top_.get() && at->epoch != epoch_; at = at->above)
            stale_.push_back(at);
        for (; !stale_.empty(); stale_.pop_back()) {
            vertex& next = *stale_.back();
            next.greatest_turn = (std::max)(next.place->turn, next.above->greatest_turn);
            next.epoch = epoch_;
        }
        return start.greatest_turn;
    }

    /// Follows a change of one node, whose previous winner must still be in the store. Returns
    /// false once that has become dearer than building the index again. After that, or after an
    /// exception, it can only be destroyed.
    bool refresh(const Node& name, const dotted_placement<Node>& place, std::size_t dots_read) {
        credit_ = (std::min)(credit_ + credit_per_change, most_credit());
        credit_ -= static_cast<std::int64_t>(dots_read);
        vertex& changed = find_or_add(name);
        if (changed.place.value != place.value) relink(changed, place);
        prune(changed);
        return credit_ >= 0;
    }

    /// Whether `lower` is `upper` or lies below it.
    static bool is_within(const vertex& lower, const vertex& upper) {
        std::int64_t unused = 0;
        return is_within(lower, upper, unused);
    }
    /// Calls f(vertex) for `root` and all below it, depth first and in order.
    template <class Vertex, class F>
    static void for_each_within(Vertex& root, F f) {
        if (root.children.empty()) return f(root);
        std::vector<Vertex*> waiting{&root};
        while (!waiting.empty()) {
            Vertex& next = *waiting.back();
            waiting.pop_back();
            f(next);
            const auto older = static_cast<std::ptrdiff_t>(waiting.size());
            next.children.for_each([&](Vertex& child) { waiting.push_back(&child); });
            std::reverse(waiting.begin() + older, waiting.end());
        }
    }

private:
    /// About the steps that building takes for each node.
    static constexpr std::int64_t credit_per_change = 256;

    std::int64_t most_credit() const {
        return credit_per_change * static_cast<std::int64_t>(vertices_.size() + 1);
    }

    /// A way up to `upper` has no more vertices than its subtree, so it counts those as it climbs.
    static bool is_within(const vertex& lower, const vertex& upper, std::int64_t& credit) {
        const vertex* counted = &upper;
        for (const vertex* at = &lower; at != nullptr && counted != nullptr; at = at->above) {
            if (at == &upper) return true;
            counted = next_within(upper, *counted);
            --credit;
        }
        return false;
    }
    /// The vertex that follows `last` in the subtree of `root`, depth first; null at the end.
    static const vertex* next_within(const vertex& root, const vertex& last) {
        if (!last.children.empty()) return &last.children[0];
        for (const vertex* at = &last; at != &root; at = at->above) {
            const ranked_set<vertex>& siblings = at->above->children;
            const std::size_t next =
                siblings.partition_point([&](const vertex& each) { return !(*at < each); });
            if (next != siblings.size()) return &siblings[next];
        }
        return nullptr;
    }

    vertex& find_or_add(const Node& name) {
        const auto at = vertices_.try_emplace(name).first;
        at->second.name = &at->first;
        return at->second;
    }
    vertex& wanted_parent(const vertex& of) {
        return of.place->parent ? find_or_add(*of.place->parent) : *top_;
    }
    void prune(vertex& unused) {
        if (unused.name != nullptr && !unused.place && unused.children.empty())
            vertices_.erase(vertices_.find(*unused.name));
    }

    void relink(vertex& changed, const dotted_placement<Node>& place) {
        vertex* const ring_top = changed.ring;
        vertex* const old_parent = changed.above;
        if (ring_top != nullptr) mark_ring(*ring_top, nullptr);
        if (changed.place) detach(changed);
        const bool frees_ring_top = ring_top != nullptr && ring_top != &changed;
        if (frees_ring_top) detach(*ring_top);

        changed.place = place;
        if (place)
            link(changed);
        else
            set_shown(changed, false);
        if (frees_ring_top) link(*ring_top);
        if (old_parent != nullptr) prune(*old_parent);
    }
    /// Precondition: it has a placement, and is detached.
    void link(vertex& child) {
        vertex& parent = wanted_parent(child);
        if (!is_within(parent, child, credit_)) return attach(child, parent);

        vertex* ring_top = &child;
        for (vertex* at = &parent; at != &child; at = at->above)
            if (at->place.beats(ring_top->place)) ring_top = at;
        if (ring_top != &child) detach(*ring_top);
        attach(*ring_top, *top_);
        if (ring_top != &child) attach(child, parent);
        mark_ring(*ring_top, ring_top);
    }
    void mark_ring(vertex& ring_top, vertex* mark) {
        for (vertex* at = &wanted_parent(ring_top); at != top_.get(); at = at->above) {
            at->ring = mark;
            --credit_;
        }
    }

    void attach(vertex& child, vertex& parent) {
        parent.children.insert(child);
        child.above = &parent;
        child.epoch = 0;
        if (!child.children.empty()) ++epoch_;
        set_shown(child, parent.is_shown);
    }
    static void detach(vertex& child) {
        std::exchange(child.above, nullptr)->children.erase(child);
    }
    void set_shown(vertex& root, bool is_shown) {
        if (root.is_shown == is_shown) return;
        for_each_within(root, [&](vertex& each) {
            each.is_shown = is_shown;
            shown_ = is_shown ? shown_ + 1 : shown_ - 1;
            --credit_;
        });
    }

    std::map<Node, vertex> vertices_;
    std::unique_ptr<vertex> top_; ///< stays in place when the index is moved
    std::vector<vertex*> stale_;  ///< room for greatest_turn()
    std::size_t shown_ = 0;
    std::uint64_t epoch_ = 1; ///< grows when a subtree moves
    std::int64_t credit_ = 0; ///< steps that refreshes may still take
};

} // namespace joinery::crdt::detail
