// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../container/ordered_chunks.hpp"
#include "dot_view.hpp"
#include "key_hints.hpp"

#include <utility>

namespace joinery::crdt::detail {

/// The keys of a causal map, with a store of dots below each. What derives from it adds an index
/// from dots to keys.
///
/// Invariant  an entry keeps its address.
/// Cost       O(log n) for a key.
template <class K, class S>
class keyed_stores {
public:
    using view = keyed_view<K, typename S::view>;
    /// Where the store of a key stands while it has dots.
    using place = map_entry<K, S>*;

    /// The keys and stores in order, each with `first` and `second`.
    const auto& entries() const { return stores_; }
    const S* below(const K& key) const {
        const node* const found = entry_of(key);
        return found == nullptr ? nullptr : &found->second;
    }

    template <class F>
    void for_each_leaf(F f) const {
        for (const auto& [key, store] : stores_)
            store.for_each_leaf([&](const auto& below) { f(view{&key, below}); });
    }
    bool has_leaf(const view& v) const {
        const S* const found = below(*v.key);
        return found != nullptr && found->has_leaf(v.below);
    }
    template <class F>
    void for_leaf(const view& v, F f) const {
        const node* const found = entry_of(*v.key);
        if (found == nullptr) return;
        found->second.for_leaf(
            v.below, [&](const dot& d, const auto& below) { f(d, view{&found->first, below}); });
    }

protected:
    using node = map_entry<K, S>;
    /// Behind pointers, so that an entry keeps its place; looking for a key, few of them are met.
    using store_map = ordered_chunks<K, S, boxed<node>, 16>;

    keyed_stores() = default;
    keyed_stores(const keyed_stores& other) : stores_(other.stores_) { hints_.follow(stores_); }
    keyed_stores(keyed_stores&&) noexcept = default;
    keyed_stores& operator=(keyed_stores&&) noexcept = default;
    ~keyed_stores() = default;

    const node* entry_of(const K& key) const {
        const place hinted = hints_.find(key);
        return hinted != nullptr ? hinted : stores_.entry_of(key);
    }
    /// The entry of a key, and whether it is new.
    std::pair<place, bool> make(const K& key) {
        return make(key, [](const typename store_map::spot&) { return true; });
    }
    /// The same, but null if it would be new and admits(its spot) is false.
    template <class Admits>
    std::pair<place, bool> make(const K& key, Admits admits) {
        if (const place hinted = hints_.find(key)) return {hinted, false};
        hints_.follow(stores_);
        const auto at = stores_.seek(key);
        const bool fresh = at.entry == nullptr;
        if (fresh && !admits(at)) return {nullptr, false};
        const place here = fresh ? &stores_.insert(at, {key, S{}}) : at.entry;
        hints_.note(here);
        return {here, fresh};
    }
    void drop_entry(place here) {
        hints_.forget(here);
        stores_.erase(stores_.seek(here->first));
    }
    void drop_if_empty(place here) {
        if (here->second.dot_count() == 0) drop_entry(here);
    }

    store_map stores_;
    key_hints<K, node> hints_;
};

template <class K, class S>
std::pair<K, S> parts_of_map(const keyed_stores<K, S>&);
/// The store of an or_map or an rw_set.
template <class Store>
concept is_map_store = requires(const Store& store) { detail::parts_of_map(store); };
/// The type of its keys, and of the store below each.
template <class Store>
using key_of_map =
    typename decltype(detail::parts_of_map(std::declval<const Store&>()))::first_type;
template <class Store>
using store_below =
    typename decltype(detail::parts_of_map(std::declval<const Store&>()))::second_type;

} // namespace joinery::crdt::detail
