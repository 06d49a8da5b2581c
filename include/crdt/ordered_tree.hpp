// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/causal/causal.hpp"
#include "detail/tree/tree_changes.hpp"
#include "detail/tree/tree_store.hpp"
#include "detail/value/checked.hpp"
#include "error.hpp"
#include "merge_reporting.hpp"
#include "sequence_error.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::crdt {

namespace detail {

struct missing_node : out_of_range {
    const char* what() const noexcept override { return "the node is not in the tree"; }
};

} // namespace detail

/// A place between the children of a node, to insert or move a node to. It is a value: it stays
/// valid while the tree changes, even if its neighbours leave. A node goes after those that have
/// come into the gap meanwhile, so one gap serves a drag of several nodes.
template <class Node>
class tree_gap {
public:
    /// The node whose children these are; none for the top.
    const std::optional<Node>& parent() const { return parent_; }

private:
    template <element>
    friend class ordered_tree_nodes;
    template <class>
    friend class ordered_tree;

    explicit tree_gap(std::optional<Node> parent) : parent_(std::move(parent)) {}

    std::optional<Node> parent_;
    std::string lower_, upper_; ///< the positions of its neighbours; empty for none
};

/// Where a node of an ordered_tree is.
template <class Node>
struct tree_place {
    std::optional<Node> parent; ///< none at the top
    std::string position;       ///< opaque bytes; siblings are sorted by them, and then by name

    friend bool operator==(const tree_place&, const tree_place&) = default;
};

/// An ordered_tree, to be read; what stands for a tree in a map of trees. Its members are those of
/// ordered_tree.
template <element Node>
class ordered_tree_nodes : public detail::tree_store<Node> {
    using vertex = detail::tree_vertex<Node>;

public:
    using parent_type = std::optional<Node>;

    bool contains(const Node& node) const { return index().find_shown(node) != nullptr; }
    std::size_t size() const { return index().size(); }
    bool empty() const { return size() == 0; }
    parent_type parent(const Node& node) const {
        const vertex* const found = index().find_shown(node);
        return found == nullptr ? parent_type() : found->parent();
    }
    std::optional<tree_place<Node>> find(const Node& node) const {
        const vertex* const found = index().find_shown(node);
        if (found == nullptr) return std::nullopt;
        return tree_place<Node>{found->parent(), found->place->position};
    }
    std::vector<Node> children(const parent_type& parent = {}) const {
        std::vector<Node> all;
        if (const vertex* const found = index().find_parent(parent)) {
            all.reserve(found->children.size());
            found->children.for_each([&](const vertex& child) { all.push_back(*child.name); });
        }
        return all;
    }
    std::vector<Node> descendants(const parent_type& parent) const {
        std::vector<Node> all;
        if (const vertex* const found = index().find_parent(parent))
            index().for_each_within(*found, [&](const vertex& each) {
                if (&each != found) all.push_back(*each.name);
            });
        return all;
    }
    std::vector<std::pair<Node, parent_type>> value() const {
        std::vector<std::pair<Node, parent_type>> all;
        all.reserve(size());
        index().for_each_within(index().top(), [&](const vertex& each) {
            if (each.name != nullptr) all.emplace_back(*each.name, each.parent());
        });
        return all;
    }
    std::vector<Node> hidden() const {
        std::vector<Node> all;
        for (const auto& entry : detail::tree_access::dots(*this).entries())
            if (!contains(entry.first)) all.push_back(entry.first);
        return all;
    }

    tree_gap<Node> gap(const parent_type& parent) const {
        const vertex* const found = index().find_parent(parent);
        if (found == nullptr || found->children.empty()) return tree_gap<Node>(parent);
        return gap_at(*found, found->children.size());
    }
    tree_gap<Node> gap(const parent_type& parent, std::size_t at) const {
        const vertex* const found = index().find_parent(parent);
        const std::size_t count = found == nullptr ? 0 : found->children.size();
        if (at > count) throw out_of_range();
        return at == count ? gap(parent) : gap_beside(found->children[at], false);
    }
    tree_gap<Node> gap_before(const Node& node) const { return gap_beside(shown(node), false); }
    tree_gap<Node> gap_after(const Node& node) const { return gap_beside(shown(node), true); }

private:
    const detail::tree_index<Node>& index() const { return detail::tree_access::index(*this); }
    const vertex& shown(const Node& node) const {
        const vertex* const found = index().find_shown(node);
        if (found == nullptr) throw detail::missing_node();
        return *found;
    }
    /// Nothing fits between equal positions, which only a reused id can make, so it passes those.
    static tree_gap<Node> gap_beside(const vertex& node, bool is_after) {
        const auto is_before_gap = [&](const vertex& sibling) {
            const int order = sibling.place->position.compare(node.place->position);
            return is_after ? order <= 0 : order < 0;
        };
        return gap_at(*node.above, node.above->children.partition_point(is_before_gap));
    }
    static tree_gap<Node> gap_at(const vertex& parent, std::size_t at) {
        tree_gap<Node> gap(parent.name == nullptr ? parent_type() : parent_type(*parent.name));
        if (at != 0) gap.lower_ = parent.children[at - 1].place->position;
        if (at != parent.children.size()) gap.upper_ = parent.children[at].place->position;
        return gap;
    }
};

/// Nodes in order below each other, which any replica may move: a playlist, a board, an outline.
///
/// State      node -> a dot that says that it exists, and its concurrent placements: a turn, a
///            parent and a position. A move's turn is one more than that of the node, and of each
///            node above its target. No clock is read, and no history is kept.
/// Join       as for every causal type.
/// Value      each node once, at its placement with the greatest (turn, dot). Where concurrent
///            moves close a ring, its node with the greatest (turn, dot) stands at the top.
/// Invariant  only insert makes a node exist, so an erase wins over a concurrent move.
/// Cost       contains, parent, find and a gap O(log n); insert and move O(log n + depth); erase
///            O(subtree log n). The first read after a copy, a decode or a large merge takes
///            O(n log n).
/// Source     Kleppmann 2020, "Moving elements in list CRDTs": a register for each position.
template <class Node>
class ordered_tree
    : public detail::causal<ordered_tree<Node>, ordered_tree_nodes<detail::checked<Node>>> {
    using core = detail::causal<ordered_tree<Node>, ordered_tree_nodes<Node>>;
    using placement = detail::placement<Node>;
    using vertex = detail::tree_vertex<Node>;

public:
    static constexpr std::string_view schema_name = "ordered_tree";
    using schema_parameters = std::tuple<Node>;
    /// A node, or none for the top.
    using parent_type = std::optional<Node>;

    /// Adds a node at a gap, or moves it there if it exists; returns the delta. Throws
    /// invalid_parent if the gap's parent is not in the tree, is the node, or lies below it;
    /// no_place_left if the position would take more than 4,096 bytes; counter_exhausted.
    ordered_tree insert(replica_id self, const Node& node, const tree_gap<Node>& to) {
        return place(self, node, index().find(node), to);
    }
    /// Moves a node with its subtree; bottom if it does not exist. Throws as insert does.
    ordered_tree move(replica_id self, const Node& node, const tree_gap<Node>& to) {
        const vertex* const known = index().find(node);
        return known != nullptr && known->place ? place(self, node, known, to) : ordered_tree{};
    }
    /// Removes a node, hidden or not, and the subtree that this replica has seen below it.
    ordered_tree erase(replica_id self, const Node& node) {
        ordered_tree delta;
        const auto* const entry = entry_of(node);
        if (entry == nullptr) return delta;
        std::vector<dot> dots;
        const auto collect = [&](const dot& d, const auto&) { dots.push_back(d); };
        if (const vertex* const known = index().find(node)) {
            index().for_each_within(
                *known, [&](const vertex& each) { entry_of(*each.name)->for_each(collect); });
            pin_ring_top(self, *known, delta);
        } else {
            entry->for_each(collect);
        }
        std::sort(dots.begin(), dots.end());
        for (const dot& d : dots) core::claims(delta).add(d);
        return this->applied(std::move(delta));
    }

    /// Whether a node is in the tree. A hidden one is not.
    bool contains(const Node& node) const { return this->live().contains(node); }
    /// The number of nodes in the tree.
    std::size_t size() const { return this->live().size(); }
    bool empty() const { return this->live().empty(); }
    /// None for a node at the top, and for one that is not in the tree.
    parent_type parent(const Node& node) const { return this->live().parent(node); }
    /// A node's parent and position; nothing if it is not in the tree.
    std::optional<tree_place<Node>> find(const Node& node) const { return this->live().find(node); }
    /// The children of a node in order; without an argument, those of the top.
    std::vector<Node> children(const parent_type& parent = {}) const {
        return this->live().children(parent);
    }
    /// All nodes below a node, depth first and in order.
    std::vector<Node> descendants(const parent_type& parent) const {
        return this->live().descendants(parent);
    }
    /// Each node with its parent, depth first and in order: as an outline is read.
    std::vector<std::pair<Node, parent_type>> value() const { return this->live().value(); }
    /// Nodes that are stored but not in the tree: an ancestor is erased or has not arrived, or they
    /// were moved while another replica erased them.
    std::vector<Node> hidden() const { return this->live().hidden(); }

    /// The gap after all children of a node; `gap({})` is at the top.
    tree_gap<Node> gap(const parent_type& parent) const { return this->live().gap(parent); }
    /// The gap before the child at an index, which is counted before the move; or after the last.
    /// Throws out_of_range.
    tree_gap<Node> gap(const parent_type& parent, std::size_t at) const {
        return this->live().gap(parent, at);
    }
    /// The gap just before a node. Throws out_of_range if it is not in the tree.
    tree_gap<Node> gap_before(const Node& node) const { return this->live().gap_before(node); }
    /// The gap just after a node. Throws out_of_range if it is not in the tree.
    tree_gap<Node> gap_after(const Node& node) const { return this->live().gap_after(node); }

private:
    detail::tree_index<Node>& index() { return detail::tree_access::index(core::live(*this)); }
    const dot_fun<placement>* entry_of(const Node& node) const {
        return detail::tree_access::dots(this->live()).below(node);
    }

    /// `known` is the node's vertex, if it has one.
    ordered_tree place(replica_id self, const Node& node, const vertex* known,
                       const tree_gap<Node>& to) {
        const vertex* const parent = index().find_parent(to.parent_);
        if (parent == nullptr || (known != nullptr && index().is_within(*parent, *known)))
            throw invalid_parent();
        const bool exists = known != nullptr && known->place;

        ordered_tree delta;
        std::uint64_t turn = to.parent_ ? index().greatest_turn(*to.parent_) : 0;
        if (const auto* const entry = entry_of(node))
            for (const auto& [d, old] : entry->payloads()) {
                if (!exists || !old.is_existence()) core::claims(delta).add(d);
                turn = (std::max)(turn, old.turn);
            }
        if (!exists) put(delta, mint(delta, self), node, {});
        const dot minted = mint(delta, self);
        auto position =
            detail::position_writer(minted).between(lower_bound_of(to, *parent), to.upper_, exists);
        const bool fits = to.upper_.empty() || position < to.upper_;
        if (!fits || position.size() > detail::max_position) throw no_place_left();
        put(delta, minted, node, {detail::next_turn(turn), to.parent_, std::move(position)});
        if (exists) pin_ring_top(self, *known, delta);
        return this->applied(std::move(delta));
    }
    /// The position of the last node that is now in a gap, or else of its lower neighbour.
    static std::string_view lower_bound_of(const tree_gap<Node>& gap, const vertex& parent) {
        const std::size_t end = parent.children.partition_point([&](const vertex& child) {
            return gap.upper_.empty() || child.place->position < gap.upper_;
        });
        if (end == 0) return gap.lower_;
        return (std::max)(gap.lower_, parent.children[end - 1].place->position);
    }
    /// When a node leaves a ring, the ring's top would jump to the parent that its placement names.
    /// So the delta puts it at the top for good, in the same turn: a concurrent move of it wins.
    void pin_ring_top(replica_id self, const vertex& leaving, ordered_tree& delta) const {
        const vertex* const top = leaving.ring;
        if (top == nullptr || top == &leaving) return;
        for (const auto& [d, old] : entry_of(*top->name)->payloads())
            if (!old.is_existence()) core::claims(delta).add(d);
        put(delta, mint(delta, self), *top->name, top->place->at_top());
    }
    /// The next dot that neither the tree nor the delta has used.
    dot mint(ordered_tree& delta, replica_id self) const {
        const dot minted = (std::max)(this->context().next(self), delta.context().next(self));
        core::claims(delta).add(minted);
        return minted;
    }
    static void put(ordered_tree& delta, const dot& d, const Node& node, const placement& value) {
        core::live(delta).put(d, {&node, {&value}});
    }
};

/// merge(state, other) for an ordered tree. Afterwards it calls f(change_kind, node) for each node
/// that was added, removed, or `updated` to another parent or position. Added and updated nodes
/// come first, ancestors before their descendants; then removed ones, descendants first. It costs
/// O(log n) for each node that `other` changes, and for each one below those. A single insertion or
/// move that shows or hides no others costs about as much as it did its writer.
template <class Node, class F>
bool merge_reporting(ordered_tree<Node>& state, const ordered_tree<Node>& other, F f) {
    using access = detail::causal_access;
    const ordered_tree<Node> news = other.difference(state);
    std::map<Node, std::optional<tree_place<Node>>> before;
    std::vector<const Node*> top_down;
    detail::for_each_affected(state, news, [&](const Node& node) {
        const auto [at, is_new] = before.emplace(node, state.find(node));
        if (is_new && at->second) top_down.push_back(&at->first);
    });
    if (!state.merge(news)) return false;

    const auto& index = detail::tree_access::index(std::as_const(access::live(state)));
    std::vector<const detail::tree_vertex<Node>*> shown;
    for (const auto& each : before)
        if (const auto* const found = index.find_shown(each.first)) shown.push_back(found);
    std::vector<std::pair<change_kind, const Node*>> reports;
    const auto note_change = [&](const detail::tree_vertex<Node>& each) {
        const auto& [node, old] = *before.find(*each.name);
        if (old != state.find(node))
            reports.emplace_back(old ? change_kind::updated : change_kind::added, &node);
    };
    if (before.size() > 1)
        detail::for_each_within(shown, note_change);
    else if (!shown.empty())
        note_change(*shown.front());
    for (auto node = top_down.rbegin(); node != top_down.rend(); ++node)
        if (!state.contains(**node)) reports.emplace_back(change_kind::removed, *node);

    for (const auto& [kind, node] : reports) f(kind, *node);
    return true;
}

} // namespace joinery::crdt
