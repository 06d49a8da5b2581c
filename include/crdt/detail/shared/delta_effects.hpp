// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../entries.hpp"
#include "../causal/causal.hpp"
#include "../causal/mark.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <utility>
#include <vector>

// What a sync must know of a delta if its server may refuse the deltas before it.
namespace joinery::crdt::detail {

/// What a state or a delta says about the nodes of its trees. A node goes by the id of its entry.
struct tree_edits {
    struct placement {
        entry_id node;
        entry_id parent; ///< for the top, the id of no node
    };

    std::vector<entry_id> inserted; ///< the nodes that it says exist
    std::vector<placement> placed;
    bool may_erase = false; ///< if not, it takes no node away

    bool empty() const { return inserted.empty() && placed.empty() && !may_erase; }
    template <class Node, class Parent>
    void place(entry_id tree, const Node& node, const Parent& parent) {
        placed.push_back({path_of(tree, node), parent ? path_of(tree, *parent) : tree});
    }
};

/// The view of what stands under a dot, without the keys above it.
template <class View>
const auto& leaf_of(const View& v) {
    if constexpr (requires { v.below; })
        return detail::leaf_of(v.below);
    else
        return v;
}
template <causal_type C>
using leaf_view_of = decltype(detail::leaf_of(std::declval<typename C::store::view>()));

/// An ordered_tree, or an or_map that leads to such trees.
template <class C>
concept holds_ordered_trees = requires(leaf_view_of<C> v) { v.payload->is_existence(); };
/// A text or a list, or an or_map that leads to such sequences.
template <class C>
concept holds_sequences = requires(leaf_view_of<C> v) { v.place; };
/// An rw_set or a dw_flag, or an or_map that leads to those.
template <class C>
concept holds_marks = requires(leaf_view_of<C> v) {
    { v.payload } -> std::convertible_to<const mark*>;
};
/// An lww_map, or another type that keeps its erased keys.
template <class S>
concept lists_written_keys = requires(const S& s) { s.for_each_written([](const auto&) {}); };
/// A crdt::tree.
template <class S>
concept lists_tree_edits = requires(const S& s, tree_edits& all) { s.list_edits(entry_id{}, all); };
/// A g_map.
template <class S>
concept map_of_lattices = requires(const S& s) {
    typename S::fields_of;
    *s.find(s.begin()->first);
};

template <class S>
consteval bool has_trees() {
    if constexpr (wire::reflected<S>)
        return []<class... Field>(wire::fields<Field...>) {
            return (has_trees<typename Field::template type<S>>() || ...);
        }(wire::fields_of<S>{});
    else if constexpr (map_of_lattices<S>)
        return has_trees<typename S::fields_of>();
    else
        return holds_ordered_trees<S> || lists_tree_edits<S>;
}

/// Calls f(value, its path) for each value in `s` that is no struct and no g_map.
template <class S, class F>
void for_each_innermost(const S& s, entry_id path, const F& f) {
    if constexpr (wire::reflected<S>) {
        wire::for_each_field<S>([&]<class Field>(Field) {
            detail::for_each_innermost(Field::get(s), wire::mix(path, Field::wire_id), f);
        });
    } else if constexpr (map_of_lattices<S>) {
        for (const auto& [key, value] : s) detail::for_each_innermost(value, path_of(path, key), f);
    } else {
        f(s, path);
    }
}

template <class K, class Rest>
void add_dot(tree_edits& all, entry_id path, const keyed_view<K, Rest>& v) {
    if constexpr (!requires { v.below.payload; })
        detail::add_dot(all, path_of(path, *v.key), v.below);
    else if (v.below.payload->is_existence())
        all.inserted.push_back(path_of(path, *v.key));
    else
        all.place(path, *v.key, v.below.payload->parent);
}

template <holds_ordered_trees C>
void add_ordered_trees(tree_edits& all, entry_id path, const C& trees) {
    const auto& live = causal_access::live(trees);
    const std::size_t inserted_before = all.inserted.size();
    live.for_each([&](const dot&, const auto& v) { detail::add_dot(all, path, v); });
    // An insertion has two live dots, and a move has one and cancels at least one.
    const std::size_t dots = live.dot_count();
    const std::size_t moves = dots - (std::min)(dots, 2 * (all.inserted.size() - inserted_before));
    all.may_erase = all.may_erase || trees.context().size() > dots + moves;
}

/// O(|s|); nothing for a type without trees.
template <class S>
tree_edits tree_edits_of(const S& s, entry_id path) {
    tree_edits all;
    if constexpr (has_trees<S>())
        detail::for_each_innermost(s, path, [&]<class L>(const L& value, entry_id at) {
            if constexpr (holds_ordered_trees<L>) detail::add_ordered_trees(all, at, value);
            if constexpr (lists_tree_edits<L>) value.list_edits(at, all);
        });
    return all;
}

/// The entries of `s` in which a write replaces the dots that it has seen. That leaves out texts
/// and lists, whose entries hold unrelated elements.
template <class S>
std::vector<entry_id> overwritable_entries(const S& s, entry_id path) {
    std::vector<entry_id> ids;
    detail::for_each_innermost(s, path, [&]<class L>(const L& value, entry_id at) {
        if constexpr (causal_type<L> && !holds_sequences<L>)
            causal_access::live(value).for_each_leaf(
                [&](const auto& v) { ids.push_back(detail::entry_of(at, v)); });
    });
    return ids;
}

/// The entries of `s` that say that their key, element or node is gone. Most causal types have
/// none, since they only cancel its dots.
template <class S>
std::vector<entry_id> tombstone_entries(const S& s, entry_id path) {
    std::vector<entry_id> ids;
    detail::for_each_innermost(s, path, [&]<class L>(const L& value, entry_id at) {
        if constexpr (lists_tree_edits<L>) {
            tree_edits edits;
            value.list_edits(at, edits);
            const id_set placed(std::move(edits.inserted));
            value.for_each_written([&](const auto& node) {
                if (!placed.contains(path_of(at, node))) ids.push_back(path_of(at, node));
            });
        } else if constexpr (lists_written_keys<L>) {
            value.for_each_written([&](const auto& key) {
                if (!value.contains(key)) ids.push_back(path_of(at, key));
            });
        } else if constexpr (holds_marks<L>) {
            causal_access::live(value).for_each([&](const dot&, const auto& v) {
                if (!detail::leaf_of(v).payload->present) ids.push_back(detail::entry_of(at, v));
            });
        }
    });
    return ids;
}

/// The depth of the deepest position in any text or list of `s`.
template <class S>
std::size_t deepest_nesting(const S& s) {
    std::size_t deepest = 0;
    detail::for_each_innermost(s, 0, [&]<class L>(const L& value, entry_id) {
        if constexpr (holds_sequences<L>)
            deepest = std::max<std::size_t>(deepest, causal_access::live(value).deepest_place());
    });
    return deepest;
}

} // namespace joinery::crdt::detail
