// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../container/copy_charges.hpp"
#include "dot_store.hpp"
#include "long_keys.hpp"

#include <compare>
#include <concepts>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

template <class Node>
class tree_store;

template <class K, class S>
dot_map<K, S> dot_map_of(const dot_map<K, S>&);
template <class Node>
tree_store<Node> tree_store_of(const tree_store<Node>&);

/// Whether a store is a Base, and puts dots as that does.
template <class Store, class Base>
concept puts_as = std::same_as<decltype(&Store::put), decltype(&Base::put)>;
template <class Store>
concept plain_dot_map = puts_as<Store, decltype(detail::dot_map_of(std::declval<Store>()))>;
template <class Store>
concept plain_tree_store = puts_as<Store, decltype(detail::tree_store_of(std::declval<Store>()))>;

/// A store whose dots all stand in one dot_map.
template <class Store>
concept keyed_store = plain_dot_map<Store> || plain_tree_store<Store>;

/// One pass over the dots of some stores of one type, in which a long key is read only for the
/// first dot below it.
///
/// Invariant  the keys of the views stay where they are, and the caller calls forget() before an
///            entry of a store goes. After an exception it can only be destroyed.
template <class Store>
class dot_pass {
public:
    using view = typename Store::view;

    /// Store::put. If `Payer` is a reader, what this copies is charged to it, but for the payload
    /// of `v`. Once that fails, the store can only be destroyed.
    template <class... Payer>
    void put(Store& store, const dot& d, const view& v, [[maybe_unused]] Payer&... payer) {
        if constexpr (requires { (charge_growth(payer, store), ...); })
            if (!(charge_growth(payer, store) && ...)) return;
        store.put(d, v);
    }
    /// compare_views.
    std::strong_ordering compare(const view& a, const view& b) { return compare_views(a, b); }
    void forget() noexcept {}
};

template <plain_dot_map Store>
class dot_pass<Store> {
    using map = decltype(detail::dot_map_of(std::declval<Store>()));
    using place = typename map::place;

public:
    using view = typename map::view;
    using key = decltype(std::declval<place>()->first);
    using below = decltype(std::declval<place>()->second);

    static const map& map_in(const map& store) { return store; }

    template <class... Payer>
    void put(map& into, const dot& d, const view& v, Payer&... payer) {
        bool is_fresh = false;
        const place here = entries_.get(*v.key, into, [&] {
            const auto made = into.make(*v.key, [&]([[maybe_unused]] const auto& absent) {
                return (insert_charges::at(payer, into.stores_, absent, *v.key) && ...);
            });
            is_fresh = made.second;
            return made.first;
        });
        if (sizeof...(Payer) != 0 && here == nullptr) return;
        into.put_at(into.index_.seek(d), d, {here, is_fresh},
                    [&](below& store) { below_.put(store, d, v.below, payer...); });
    }
    std::strong_ordering compare(const view& a, const view& b) {
        if (are_equal_.get(*b.key, *a.key, [&] { return *a.key == *b.key; }))
            return below_.compare(a.below, b.below);
        return compare_views(a, b);
    }
    void forget() noexcept {
        entries_.clear();
        are_equal_.clear();
        below_.forget();
    }

private:
    long_key_results<place> entries_;
    long_key_results<bool> are_equal_;
    dot_pass<below> below_;
};

/// A tree that has not been read is no more than its map.
template <plain_tree_store Store>
class dot_pass<Store> {
    using tree = decltype(detail::tree_store_of(std::declval<Store>()));
    using map = typename tree::dots;

public:
    using view = typename tree::view;
    using key = typename dot_pass<map>::key;
    using below = typename dot_pass<map>::below;

    static const map& map_in(const tree& store) { return store.dots_; }

    template <class... Payer>
    void put(tree& into, const dot& d, const view& v, Payer&... payer) {
        if (into.index_.get() == nullptr)
            dots_.put(into.dots_, d, v, payer...);
        else
            into.put(d, v);
    }
    std::strong_ordering compare(const view& a, const view& b) { return dots_.compare(a, b); }
    void forget() noexcept { dots_.forget(); }

private:
    dot_pass<map> dots_;
};

} // namespace joinery::crdt::detail
