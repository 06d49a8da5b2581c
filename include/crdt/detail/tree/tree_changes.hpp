// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "tree_store.hpp"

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

/// Calls f(node) for each node whose place may change when `news`, with the context `claimed`, is
/// merged into `state`: those that it names, the tops of their rings, and all below either. Nodes
/// that are in the tree come after their ancestors. A node may come several times.
template <class Node, class F>
void for_each_affected(const tree_store<Node>& state, const tree_store<Node>& news,
                       const causal_context& claimed, F f) {
    const tree_index<Node>& index = tree_access::index(state);
    std::vector<const tree_vertex<Node>*> roots;
    const auto note = [&](const dot&, const auto& view) {
        const auto* const known = index.find(*view.key);
        if (known == nullptr)
            f(*view.key);
        else
            roots.push_back(known->ring != nullptr ? known->ring : known);
    };
    news.for_each(note);
    state.for_each_in(claimed, note);
    for_each_within(roots, [&](const tree_vertex<Node>& each) { f(*each.name); });
}

} // namespace joinery::crdt::detail
