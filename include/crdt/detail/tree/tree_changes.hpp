// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../causal/causal.hpp"
#include "tree_store.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <vector>

namespace joinery::crdt::detail {

/// Calls f(vertex) once for each of `roots` and each vertex below them, ancestors first.
template <class Node, class F>
void for_each_within(const std::vector<const tree_vertex<Node>*>& roots, F f) {
    using vertex = tree_vertex<Node>;
    std::set<const vertex*> reached;
    for (std::vector<const vertex*> waiting = roots; !waiting.empty();) {
        const vertex* const next = waiting.back();
        waiting.pop_back();
        if (reached.insert(next).second)
            next->children.for_each([&](const vertex& child) { waiting.push_back(&child); });
    }
    std::set<const vertex*> visited;
    for (const vertex* root : roots)
        if (!reached.contains(root->above) && visited.insert(root).second)
            tree_index<Node>::for_each_within(*root, f);
}

/// Whether the nodes below `changed` keep their places when `news`, which names no other node, is
/// merged into `state`. They do unless a ring is involved, or they come into view or leave it.
template <class Tree, class Node>
bool keeps_subtree(const Tree& state, const Tree& news, const tree_vertex<Node>& changed) {
    const tree_store<Node>& store = causal_access::live(state);
    const tree_store<Node>& added = causal_access::live(news);
    bool repeats_dot = false;
    added.for_each([&](const dot& d, const auto&) { repeats_dot |= state.context().contains(d); });
    if (repeats_dot || changed.ring != nullptr) return false;

    node_summary<Node> after(tree_access::dots(store).below(*changed.name),
                             [&](const dot& d) { return !news.context().contains(d); });
    const node_summary<Node> arriving(tree_access::dots(added).below(*changed.name));
    if (arriving.existence) after.existence = arriving.existence;
    if (arriving.winner.beats(after.winner)) after.winner = arriving.winner;
    if (!after.place()) return !changed.is_shown;

    const tree_index<Node>& index = tree_access::index(store);
    const std::optional<Node>& name = after.winner->parent;
    const tree_vertex<Node>* const parent = name ? index.find(*name) : &index.top();
    if (parent == nullptr) return !changed.is_shown;
    return parent->is_shown == changed.is_shown && !tree_index<Node>::is_within(*parent, changed);
}

/// Calls f(node) for each node whose place may change when `news` is merged into `state`, both of
/// them ordered trees. That is either one node, or those that it names, the tops of their rings,
/// and all below either. Nodes that are in the tree come after their ancestors. A node may come
/// several times.
template <class Tree, class F>
void for_each_affected(const Tree& state, const Tree& news, F f) {
    using vertex = tree_vertex<typename Tree::parent_type::value_type>;
    const auto& index = tree_access::index(causal_access::live(state));
    std::vector<const vertex*> named;
    bool names_new_node = false;
    const auto note = [&](const dot&, const auto& view) {
        if (const vertex* const known = index.find(*view.key)) return named.push_back(known);
        names_new_node = true;
        f(*view.key);
    };
    causal_access::live(news).for_each(note);
    causal_access::live(state).for_each_in(news.context(), note);
    if (named.empty()) return;

    const auto is_first = [&](const vertex* each) { return each == named.front(); };
    const bool names_one = !names_new_node && std::all_of(named.begin(), named.end(), is_first);
    if (names_one && keeps_subtree(state, news, *named.front())) return f(*named.front()->name);
    for (const vertex*& each : named)
        if (each->ring != nullptr) each = each->ring;
    for_each_within(named, [&](const vertex& each) { f(*each.name); });
}

} // namespace joinery::crdt::detail
