// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../sequence/sequence_causal.hpp"
#include "../sequence/sequence_items.hpp"
#include "../tree/tree_store.hpp"
#include "../value/content.hpp"

#include <concepts>
#include <type_traits>

// An *item* is a node of a tree, a row, or an element of a list. Its id is a view of which only the
// keys count: those of the maps around its tree, and then its own name.
namespace joinery::crdt::detail {

template <class View>
inline constexpr bool views_tree = false;
template <class Node>
inline constexpr bool views_tree<payload_view<placement<Node>>> = true;
template <class K, class Rest>
inline constexpr bool views_tree<keyed_view<K, Rest>> = views_tree<Rest>;

template <class View>
inline constexpr bool views_list = false;
template <class T>
inline constexpr bool views_list<sequence_element<list_items<T>>> = true;
template <class K, class Rest>
inline constexpr bool views_list<keyed_view<K, Rest>> = views_list<Rest>;

template <class View>
concept has_key = requires(const View& view) { view.key; };

/// Whether the keys of a view begin with keys of the types that an id has.
template <class View, class Id>
inline constexpr bool begins_with = !has_key<Id>;
template <class K, class Rest, class IdRest>
inline constexpr bool begins_with<keyed_view<K, Rest>, keyed_view<K, IdRest>> =
    begins_with<Rest, IdRest>;

template <class View>
const auto& innermost(const View& view) {
    if constexpr (has_key<decltype(view.below)>)
        return innermost(view.below);
    else
        return view;
}

/// Whether two ids end in the same name.
template <class Id, class Other>
bool have_same_name(const Id& id, const Other& other) {
    const auto& name = *innermost(id).key;
    const auto& other_name = *innermost(other).key;
    if constexpr (std::same_as<decltype(name), decltype(other_name)>)
        return name == other_name;
    else
        return false;
}

/// Whether a dot of a node's entry says that the node exists.
template <class View>
bool is_existence(const View& view) {
    if constexpr (views_tree<View> && !has_key<View>)
        return view.payload->is_existence();
    else
        return false;
}

/// Calls f(id) for each item that one of `dots` has added to trees, to lists or to a set of keys.
template <class Store, class F>
void for_each_item(const Store& store, const causal_context& dots, const F& f) {
    store.for_each_in(dots, [&]<class View>(const dot&, const View& view) {
        if constexpr (views_list<View>) {
            const auto& name = value_of(*element_of(view).value);
            f(keyed_view<std::remove_cvref_t<decltype(name)>, dot_set::view>{&name, {}});
        } else if (!views_tree<View> || is_existence(innermost(view).below)) {
            f(view);
        }
    });
}

/// Calls f(dot, view) for what a store has under an id. A store that lacks the id's outer keys is
/// searched for the inner ones.
template <class Store, class Id, class F>
void for_dots_under(const Store& store, const Id& id, const F& f) {
    using view = typename Store::view;
    if constexpr (!has_key<Id>) {
        store.for_each(f);
    } else if constexpr (!begins_with<view, Id>) {
        if constexpr (has_key<decltype(id.below)>) for_dots_under(store, id.below, f);
    } else if constexpr (is_tree_store<Store>) {
        for_dots_under(tree_access::dots(store), id, f);
    } else if constexpr (is_map_store<Store>) {
        if (const auto* const below = store.below(*id.key)) for_dots_under(*below, id.below, f);
    } else if constexpr (!views_sequence<view>) {
        store.for_leaf(view{id.key, {}}, f);
    }
}

/// Calls f(dot) for the placement of each child of a node, which must be in this store.
template <class Store, class Id, class F>
void for_child_placements(const Store& store, const Id& id, const F& f) {
    if constexpr (!is_tree_store<Store>)
        for_child_placements(*store.below(*id.key), id.below, f);
    else if (const auto* const node = tree_access::index(store).find(*id.key))
        node->children.for_each([&](const auto& child) { f(child.place.source); });
}

} // namespace joinery::crdt::detail
