// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/container/cursors.hpp"
#include "error.hpp"
#include "lww_map.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <map>
#include <optional>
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
            if (above.empty() || std::find(above.begin(), above.end(), node) != above.end())
                throw invalid_parent();
        }
        delta.moves_.put(self, stamp.over(moves_.stamp(node)), node, to);
        return applied(node, std::move(delta));
    }
    /// Takes a node out, with all that is below it or is moved there meanwhile.
    tree erase(replica_id self, write_stamp stamp, const Node& node) {
        tree delta;
        delta.moves_.erase(self, stamp.over(moves_.stamp(node)), node);
        return applied(node, std::move(delta));
    }

    bool contains(const Node& node) const { return !way_up(node).empty(); }
    /// None for a node at the top, and for one that is not in the tree.
    parent_type parent(const Node& node) const {
        auto above = way_up(node);
        return above.size() < 2 ? parent_type() : parent_type(std::move(above[1]));
    }
    /// The nodes from the top down to this one; empty if it is not in the tree.
    std::vector<Node> path(const Node& node) const {
        auto above = way_up(node);
        std::reverse(above.begin(), above.end());
        return above;
    }
    /// Each node of the tree with its parent.
    std::map<Node, parent_type> value() const {
        std::map<Node, parent_type> all;
        for (const auto& [above, nodes] : children())
            for (const Node& node : nodes) all.emplace(node, above);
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
        std::map<parent_type, std::vector<Node>> below, shown;
        const auto freed = tops_of_rings();
        for (const auto& [node, to] : moves_)
            below[std::binary_search(freed.begin(), freed.end(), node) ? parent_type() : to]
                .push_back(node);
        for (std::vector<parent_type> waiting(1); !waiting.empty();) {
            const auto& nodes = shown[waiting.back()] = std::move(below[waiting.back()]);
            waiting.pop_back();
            waiting.insert(waiting.end(), nodes.begin(), nodes.end());
        }
        return shown;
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

    explicit tree(moves all) : moves_(std::move(all)) {}

    /// The node, its parent, and so on to the top; empty if the way ends at no node.
    std::vector<Node> way_up(const Node& node) const {
        std::vector<Node> way;
        std::map<Node, std::ptrdiff_t> met;
        for (parent_type at = node; at;) {
            const parent_type* next = moves_.find(*at);
            if (next == nullptr) return {};
            if (const auto [ring, fresh] = met.emplace(*at, std::ssize(way)); !fresh) {
                const auto moved_before = [&](const Node& a, const Node& b) {
                    const auto x = std::pair(moves_.stamp(a), moves_.writer(a));
                    const auto y = std::pair(moves_.stamp(b), moves_.writer(b));
                    return x != y ? x < y : detail::compare_bytes(a, b) < 0;
                };
                way.erase(std::max_element(way.begin() + ring->second, way.end(), moved_before) + 1,
                          way.end());
                break;
            }
            way.push_back(*at);
            at = *next;
        }
        return way;
    }
    /// In order. Each node is passed by one walk, and a walk that meets itself has found a ring.
    std::vector<Node> tops_of_rings() const {
        std::vector<Node> tops;
        std::map<Node, std::size_t> passed_by;
        std::size_t walk = 0;
        for (const auto& entry : moves_) {
            ++walk;
            for (parent_type at = entry.first; at && moves_.contains(*at); at = *moves_.find(*at)) {
                const auto [passed, fresh] = passed_by.emplace(*at, walk);
                if (fresh) continue;
                if (passed->second == walk) tops.push_back(way_up(*at).back());
                break;
            }
        }
        std::sort(tops.begin(), tops.end());
        return tops;
    }

    /// If the node leaves a ring, the move that was set aside would count again, and another node
    /// would jump. So the delta says that this one stays at the top, just after its last move
    /// and under the least id: any later move by a user wins.
    tree applied(const Node& node, tree delta) {
        if (const auto way = way_up(node); way.size() > 1 && *moves_.find(way.back()))
            delta.moves_.put(replica_id{}, moves_.stamp(way.back()) + 1, way.back(), parent_type());
        merge(delta);
        return delta;
    }

    moves moves_;
};

} // namespace joinery::crdt
