// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "random_steps_causal.hpp"

#include <crdt/ordered_tree.hpp>

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

// Enrols ordered trees in the laws. There are few nodes, so that concurrent moves close rings.
namespace joinery::testing {

template <class Node>
struct random_step<crdt::ordered_tree<Node>> {
    using tree = crdt::ordered_tree<Node>;

    tree operator()(tree& all, crdt::replica_id self, rng& random) const {
        const Node node = wide_value<Node>(random, random.chance(1, 16) ? 40 : 5);
        if (all.contains(node) && random.chance(1, 10)) return all.erase(self, node);
        if (!all.contains(node) && random.chance(1, 16)) return all.erase(self, node);
        const auto gap = gap_outside_of(node, all, random);
        if (random.chance(all.contains(node) ? 7 : 1, 8)) return all.move(self, node, gap);
        return all.insert(self, node, gap);
    }

private:
    static crdt::tree_gap<Node> gap_outside_of(const Node& node, const tree& all, rng& random) {
        std::vector<std::optional<Node>> parents(1);
        for (const auto& each : all.value())
            if (!is_within(each.first, node, all)) parents.emplace_back(each.first);
        const auto& parent = parents[wire::as_size(random.below(parents.size()))];
        return all.gap(parent, wire::as_size(random.below(all.children(parent).size() + 1)));
    }
    static bool is_within(const Node& lower, const Node& upper, const tree& all) {
        for (std::optional<Node> at = lower; at; at = all.parent(*at))
            if (*at == upper) return true;
        return false;
    }
};

/// The place of each node that is in the tree.
template <class Node>
std::map<Node, crdt::tree_place<Node>> places_in(const crdt::ordered_tree<Node>& tree) {
    std::map<Node, crdt::tree_place<Node>> all;
    for (const auto& each : tree.value()) all.emplace(each.first, *tree.find(each.first));
    return all;
}

} // namespace joinery::testing
