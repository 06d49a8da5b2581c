// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "dot_pass.hpp"
#include "entry_versions.hpp"

#include <utility>

namespace joinery::crdt::detail {

/// The dots that a merge adds to one entry, in dot order.
template <class View>
using added_dots = containers::column<std::pair<dot, View>>;

/// Calls f(dot, view) in dot order for the dots of an entry once `added` have come. Of those that
/// it has in `store`, only the ones for which stays(dot, view) holds.
template <class Store, class View, class Stays, class F>
void for_dots_after(const Store& store, const View& named, const added_dots<View>& added,
                    Stays stays, F f) {
    auto next = added.begin();
    store.for_leaf(named, [&](const dot& d, const View& v) {
        for (; next != added.end() && next->first < d; ++next) f(next->first, next->second);
        if (stays(d, v)) f(d, v);
    });
    for (; next != added.end(); ++next) f(next->first, next->second);
}

/// The entries that a merge may change, below one key after the other. So a key is compared, hashed
/// and looked up once, however many entries it leads to. This is the level below all keys.
template <class Store>
class names_by_key {
    using view = typename Store::view;

public:
    static bool has_long_key(const view&) { return false; }

    /// Notes the entry of a view, and `added` as a dot of it unless that is null. False if a key is
    /// equal to an earlier one but has other bytes: their entries have other ids.
    bool note(const view& v, const dot* added) {
        auto& dots = entries_[{v}];
        if (added != nullptr) dots.emplace_back(*added, v);
        return true;
    }
    /// Calls f(id, old version, new version) for each entry that changes, in order. `keys` are the
    /// bytes of the keys that lead to `store`, and `gone` the dots that the merge takes from it.
    template <class F>
    void tell(const Store& store, entry_id path, const wire::detail::digest_prefix& keys,
              const containers::tree_set<dot>& gone, F& f) const {
        const auto stays = [&](const dot& d, const view&) { return !gone.contains(d); };
        for (const auto& entry : entries_) {
            const view& named = entry.first.view;
            const auto version = [&](auto for_dots) {
                wire::writer w;
                write_entry(w, named, for_dots);
                return w.size() == 0 ? wire::digest{} : keys.digest_with(w.bytes());
            };
            const auto now = version([&](auto each) { store.for_leaf(named, each); });
            const auto then = version([&](auto each) {
                detail::for_dots_after(store, named, entry.second, stays, each);
            });
            if (now != then) tell_entry(f, path, named, now, then);
        }
    }

private:
    containers::tree_map<entry_name<view>, added_dots<view>> entries_;
};

template <keyed_store Store>
class names_by_key<Store> {
    using view = typename Store::view;
    using key = typename dot_pass<Store>::key;
    using below = typename dot_pass<Store>::below;

public:
    static bool has_long_key(const view& v) {
        return detail::is_long_key(*v.key) || names_by_key<below>::has_long_key(v.below);
    }

    bool note(const view& v, const dot* added) {
        names_by_key<below>* const names = found_.get(*v.key, keys_, [&] {
            auto& entry = *keys_.insert({v.key}).first;
            return detail::spelled_alike(*entry.first.key, *v.key) ? &entry.second : nullptr;
        });
        return names != nullptr && names->note(v.below, added);
    }
    template <class F>
    void tell(const Store& store, entry_id path, const wire::detail::digest_prefix& keys,
              const containers::tree_set<dot>& gone, F& f) const {
        const below none;
        for (const auto& [name, names] : keys_) {
            const below* const held = dot_pass<Store>::map_in(store).below(*name.key);
            const key_scope scope(f, path, *name.key);
            names.tell(held != nullptr ? *held : none, scope.path,
                       keys.followed_by(wire::encode_nested(*name.key)), gone, f);
        }
    }

private:
    containers::tree_map<key_pointer<key>, names_by_key<below>> keys_;
    long_key_results<names_by_key<below>*> found_;
};

} // namespace joinery::crdt::detail
