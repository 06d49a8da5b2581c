// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/ordered_tree.hpp>

#include <string>
#include <vector>

// What the tests of ordered_tree share.
namespace outlines_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

using std::string;
using outline = crdt::ordered_tree<string>;
using names = std::vector<string>;

inline constexpr crdt::replica_id anna{1};
inline constexpr crdt::replica_id bert{2};

/// Such as "a(a1 a2) b".
inline string drawn(const outline& tree, const outline::parent_type& parent = {}) {
    string text;
    for (const string& node : tree.children(parent)) {
        text += (text.empty() ? "" : " ") + node;
        if (const string below = drawn(tree, node); !below.empty()) text += "(" + below + ")";
    }
    return text;
}

/// a(a1 a2) b c
inline outline sample() {
    outline tree;
    for (const char* node : {"a", "b", "c"}) tree.insert(anna, node, tree.gap({}));
    for (const char* node : {"a1", "a2"}) tree.insert(anna, node, tree.gap("a"));
    return tree;
}

} // namespace outlines_test
