// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/column.hpp"
#include "detail/container/compare_keys.hpp"
#include "detail/container/cursors.hpp"
#include "error.hpp"
#include "lww_map.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// Nodes below each other, such as folders, that anybody may move. No moves make a ring.
///
/// State      node -> its latest move: to the top, below a node, or out of the tree.
/// Join       node by node the later move, as in an lww_map.
/// Value      the nodes from which parents lead to the top. Where concurrent moves close a ring,
///            the node that moved last stands at the top. What lies below an erased node is hidden.
/// Cost       move, erase, contains, parent O(depth log n); children O(n log n); merge of a delta
///            O(|δ| log n).
template <class Node>
class tree {
public:
    static constexpr std::string_view schema_name = "tree";
    using schema_parameters = std::tuple<Node>;
    static constexpr bool widens = true;
    using locates = tree;
    /// A node, or none for the top.
    using parent_type = std::optional<Node>;

    /// Puts a node below `to`, with all that is below it, and returns the delta. It may be new or
    /// erased. See write_stamp for `stamp`. Throws invalid_parent.
    tree move(replica_id self, write_stamp stamp, const Node& node, const parent_type& to) {
        tree delta;
        if (to) {
            const auto above = way_up(*to);
            if (above.empty() || find_on(above, node) != above.end()) throw invalid_parent();
        }
        delta.moves_.put(self, stamp.over(moves_.stamp(node)), node, to);
        apply(node, delta);
        return delta;
    }
    /// Takes a node out, with all that is below it or is moved there meanwhile.
    tree erase(replica_id self, write_stamp stamp, const Node& node) {
        tree delta;
        delta.moves_.erase(self, stamp.over(moves_.stamp(node)), node);
        apply(node, delta);
        return delta;
    }

    bool contains(const Node& node) const { return !way_up(node).empty(); }
    /// None for a node at the top, and for one that is not in the tree.
    parent_type parent(const Node& node) const {
        const auto above = way_up(node);
        return above.size() < 2 ? parent_type() : parent_type(*above[1]);
    }
    /// The nodes from the top down to this one; empty if it is not in the tree.
    std::vector<Node> path(const Node& node) const {
        const auto above = way_up(node);
        std::vector<Node> nodes;
        nodes.reserve(above.size());
        for (auto at = above.end(); at != above.begin();) nodes.push_back(**--at);
        return nodes;
    }
    /// Each node of the tree with its parent.
    std::map<Node, parent_type> value() const {
        std::map<Node, parent_type> all;
        for (const link& each : links())
            if (each.is_shown) all.emplace_hint(all.end(), *each.node, each.parent());
        return all;
    }
    /// The same as a range and one by one, f(node, parent). begin() copies.
    auto begin() const { return detail::copy_cursor(value()); }
    auto end() const { return detail::copy_cursor<std::map<Node, parent_type>>(); }
    template <class F>
    void for_each(F f) const {
        for (const auto& [node, above] : value()) f(node, above);
    }
    /// Calls f(node) for each node that was moved or erased, hidden ones included.
    template <class F>
    void for_each_written(F f) const {
        moves_.for_each_written(f);
    }
    /// The top and each node of the tree, with their children in order.
    std::map<parent_type, std::vector<Node>> children() const {
        std::map<parent_type, std::vector<Node>> below;
        auto& at_top = below[parent_type()];
        const auto all = links();
        containers::column<std::vector<Node>*> lists(all.size());
        const auto list_of = [&](const link& of) -> auto& {
            return lists[static_cast<std::size_t>(&of - all.data())];
        };
        for (const link& each : all)
            if (each.is_shown)
                list_of(each) = &below.try_emplace(below.end(), parent_type(*each.node))->second;
        for (const link& each : all)
            if (each.is_shown) (each.above ? *list_of(*each.above) : at_top).push_back(*each.node);
        return below;
    }

    bool merge(const tree& other, report* found = nullptr) {
        return moves_.merge(other.moves_, found);
    }
    bool leq(const tree& other) const { return moves_.leq(other.moves_); }
    tree difference(const tree& known) const { return tree(moves_.difference(known.moves_)); }

    stamp_t max_stamp() const { return moves_.max_stamp(); }
    void find_overruling(const tree& delta, overruling& found) const {
        found.add(moves_, delta.moves_);
    }
    gauge footprint(replica_id self) const { return moves_.footprint(self); }
    bool explains(const gauge& earlier, const tree& delta, replica_id self) const {
        return moves_.explains(earlier, delta.moves_, self);
    }
    template <class F>
    void for_each_entry(entry_id at, F& f) const {
        moves_.for_each_entry(at, f);
    }
    template <class F>
    void touched(const tree& delta, entry_id at, F& f) const {
        moves_.touched(delta.moves_, at, f);
    }
    template <class F>
    void changes(const tree& delta, entry_id at, F& f) const {
        moves_.changes(delta.moves_, at, f);
    }
    /// See detail::tree_edits. A move does not tell whether its node is new.
    void list_edits(entry_id at, auto& edits) const {
        moves_.for_each_written([&](const Node& node) {
            const parent_type* const to = moves_.find(node);
            edits.may_erase = edits.may_erase || to == nullptr;
            if (to == nullptr) return;
            edits.inserted.push_back(detail::path_of(at, node));
            edits.place(at, node, *to);
        });
    }
    tree fragment(entry_id at, const id_set& ids) const { return tree(moves_.fragment(at, ids)); }
    tree next_piece(detail::piece_cursor& at) const { return tree(moves_.next_piece(at)); }
    tree renamed(const tree& known, replica_id from, replica_id to) const {
        return tree(moves_.renamed(known.moves_, from, to));
    }
    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        moves_.split(max_bytes, [&](moves part) { f(tree(std::move(part))); });
    }

    void write(wire::writer& w) const { moves_.write(w); }
    void read(wire::reader& r) { moves_.read(r); }

    tree() = default;
    friend bool operator==(const tree&, const tree&) = default;

private:
    using moves = lww_map<Node, parent_type>;

    /// Nodes by their addresses in `moves_`, but for the first one.
    using way = containers::column<const Node*>;

    /// A node that is not erased, among all such nodes.
    struct link {
        const Node* node;
        const parent_type* moved_to;
        link* above = nullptr;            ///< null at the top
        const link* walk_began = nullptr; ///< where the walk that has passed this one began
        bool is_shown = false;

        parent_type parent() const { return above ? parent_type(*above->node) : parent_type(); }
    };

    explicit tree(moves all) : moves_(std::move(all)) {}

    /// The node, its parent, and so on to the top; empty if the way ends at no node.
    way way_up(const Node& node) const {
        way passed;
        passed.reserve(16);
        passed.push_back(std::addressof(node));
        while (const parent_type* const above = moves_.find(*passed.back())) {
            if (!*above) return passed;
            // Floyd's search for a cycle: in a ring the way soon meets its own middle.
            const std::size_t middle = passed.size() / 2;
            if (passed[middle] == std::addressof(**above)) {
                const Node& top = last_moved(std::span(passed).subspan(middle));
                passed.erase(find_on(passed, top) + 1, passed.end());
                return passed;
            }
            passed.push_back(std::addressof(**above));
        }
        return {};
    }
    static auto find_on(const way& nodes, const Node& node) -> way::const_iterator {
        return std::ranges::find_if(nodes, [&](const Node* each) { return *each == node; });
    }
    const Node& last_moved(std::span<const Node* const> ring) const {
        return **std::ranges::max_element(ring, [&](const Node* a, const Node* b) {
            const auto x = std::pair(moves_.stamp(*a), moves_.writer(*a));
            const auto y = std::pair(moves_.stamp(*b), moves_.writer(*b));
            return x != y ? x < y : detail::compare_bytes(*a, *b) < 0;
        });
    }

    /// In the order of the nodes.
    containers::column<link> links() const {
        containers::column<link> all;
        all.reserve(moves_.size());
        for (const auto& [node, to] : moves_)
            all.push_back({std::addressof(node), std::addressof(to)});
        for (link& each : all)
            if (!each.walk_began) walk_up(all, each);
        return all;
    }
    /// Links nodes from `first` upwards until one has been passed before, so each is passed once.
    /// A walk that meets itself has found a ring.
    void walk_up(containers::column<link>& all, link& first) const {
        link* at = &first;
        for (; at && !at->walk_began; at = at->above) {
            at->walk_began = &first;
            if (!*at->moved_to) return show_from(first);
            at->above = find_link(all, **at->moved_to);
        }
        if (!at) return; // below an erased node
        const bool is_ring = at->walk_began == &first;
        if (is_ring || at->is_shown) show_from(first);
        if (is_ring) find_link(all, *way_up(*at->node).back())->above = nullptr;
    }
    static void show_from(link& first) {
        for (link* at = &first; at && !at->is_shown; at = at->above) at->is_shown = true;
    }
    /// Null if the node is erased or unknown.
    static link* find_link(containers::column<link>& all, const Node& node) {
        link* const found = std::ranges::partition_point(
            all, [&](const link& each) { return detail::key_less(*each.node, node); });
        return found != all.end() && !detail::key_less(node, *found->node) ? found : nullptr;
    }

    /// If the node leaves a ring, the move that was set aside would count again, and another node
    /// would jump. So the delta says that this one stays at the top, just after its last move
    /// and under the least id: any later move by a user wins.
    void apply(const Node& node, tree& delta) {
        if (const auto above = way_up(node); above.size() > 1 && *moves_.find(*above.back())) {
            const Node& top = *above.back();
            delta.moves_.put(replica_id{}, moves_.stamp(top) + 1, top, parent_type());
        }
        merge(delta);
    }

    moves moves_;
};

} // namespace joinery::crdt
