// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/causal/causal.hpp"
#include "lattice.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// What a merge did to an element of a set, or to a key of a map.
enum class change_kind : std::uint8_t {
    added,
    removed,
    updated ///< maps alone: the value under the key was written, perhaps with what it was
};

namespace detail {

/// Calls f(key) for each key of `state` that `news` may change; a key may come several times.
template <class L, class F>
void for_each_named(const L& state, const L& news, F& f) {
    if constexpr (wire::reflected<L>) {
        wire::for_each_field<L>(
            [&]<class Field>(Field) { for_each_named(Field::get(state), Field::get(news), f); });
    } else if constexpr (requires { causal_access::live(news).for_keys_in(news.context(), f); }) {
        for (const auto& entry : causal_access::live(news).entries()) f(entry.first);
        causal_access::live(state).for_keys_in(news.context(), f);
    } else if constexpr (causal_type<L>) {
        const auto name = [&](const dot&, const auto& view) { f(*view.key); };
        causal_access::live(news).for_each(name);
        causal_access::live(state).for_each_in(news.context(), name);
    } else if constexpr (requires { news.for_each_written(f); }) {
        news.for_each_written([&]<class Key>(const Key& key) {
            if constexpr (std::is_invocable_v<F&, const Key&>)
                f(key);
            else
                f(std::basic_string<typename Key::value_type>(key)); // from a view
        });
        if constexpr (requires { state.for_each_ending(news.horizon(), f); })
            state.for_each_ending(news.horizon(), f);
    } else {
        news.for_each([&](const auto& key, const auto&...) { f(key); });
    }
}

template <class L>
using first_parameter = std::tuple_element_t<0, typename L::schema_parameters>;

template <class L>
concept set_or_map = requires(const L& all, const first_parameter<L>& key) {
    all.contains(key);
    all.size();
};

/// The nodes of a tree with their parents, level by level.
template <class Tree>
auto top_down(const Tree& tree) {
    using parent_type = typename Tree::parent_type;
    const auto children = tree.children();
    std::vector<std::pair<typename parent_type::value_type, parent_type>> all;
    const auto add_below = [&](const parent_type& parent) {
        for (const auto& node : children.at(parent)) all.emplace_back(node, parent);
    };
    add_below({});
    for (std::size_t i = 0; i < all.size(); ++i)
        add_below(parent_type(std::in_place, all[i].first));
    return all;
}

} // namespace detail

/// merge(state, other) for a set or a map. Afterwards it calls f(change_kind, key) for each element
/// or key that has changed, in order. Costs as difference(other, state).
template <class L, class F>
bool merge_reporting(L& state, const L& other, F f) {
    static_assert(detail::set_or_map<L>,
                  "merge_reporting takes a set, a map or a tree: call it for each such field of a "
                  "struct; a text or a list has merge(delta, f)");
    using key_type = detail::first_parameter<L>;
    constexpr bool is_map = std::tuple_size_v<typename L::schema_parameters> == 2;

    const L news = crdt::difference(other, state);
    std::map<key_type, bool> was_there;
    const auto note = [&](const key_type& key) { was_there.emplace(key, state.contains(key)); };
    detail::for_each_named(state, news, note);
    const bool grew = crdt::merge(state, news);
    for (const auto& [key, was] : was_there) {
        if (was != state.contains(key))
            f(was ? change_kind::removed : change_kind::added, key);
        else if (was && is_map)
            f(change_kind::updated, key);
    }
    return grew;
}

/// The same for the nodes of a tree; one with another parent is `updated`. Added and updated nodes
/// come first, parents before their children; then removed ones, children before their parents. A
/// move can hide, show or free nodes that it does not name, so this costs as value().
template <class L, class F>
    requires requires { typename L::parent_type; }
bool merge_reporting(L& state, const L& other, F f) {
    const auto old = detail::top_down(state);
    if (!crdt::merge(state, other)) return false;
    decltype(state.value()) before(old.begin(), old.end());
    for (const auto& [node, parent] : detail::top_down(state)) {
        const auto was = before.extract(node);
        if (was.empty() || was.mapped() != parent)
            f(was.empty() ? change_kind::added : change_kind::updated, node);
    }
    for (auto at = old.rbegin(); at != old.rend(); ++at)
        if (before.contains(at->first)) f(change_kind::removed, at->first);
    return true;
}

} // namespace joinery::crdt
