// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "dot_pass.hpp"
#include "entry_versions.hpp"
#include "spellings.hpp"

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

/// Calls f(id, old version, new version) if that changes the entry, and twice if it gets another
/// id. version(view, for_dots) is as entry_version.
template <class Store, class View, class Stays, class Version, class F>
void tell_change(const Store& store, const View& named, const added_dots<View>& added, Stays stays,
                 Version version, entry_id path, F& f) {
    const auto before = [&](auto each) { store.for_leaf(named, each); };
    const auto after = [&](auto each) { detail::for_dots_after(store, named, added, stays, each); };
    const View old_name = detail::first_view(named, before);
    const View new_name = detail::under_held_keys(store, detail::first_view(named, after));
    const wire::digest old = version(old_name, before), now = version(new_name, after);
    if (old == now) return;
    if (now.zero()) return tell_entry(f, path, old_name, old, now);
    if (old.zero() || detail::keys_spelled_alike(old_name, new_name))
        return tell_entry(f, path, new_name, old, now);
    tell_entry(f, path, old_name, old, wire::digest{});
    tell_entry(f, path, new_name, wire::digest{}, now);
}

/// The entries that a merge may change, below one key after the other. So a key is compared, hashed
/// and looked up once, however many entries it leads to. This is the level below all keys.
template <class Store>
class names_by_key {
    using view = typename Store::view;

public:
    static bool has_long_key(const view&) { return false; }

    /// Notes the entry of a view, and `added` as a dot of it unless that is null.
    void note(const view& v, const dot* added) {
        auto& dots = entries_[{v}];
        if (added != nullptr) dots.emplace_back(*added, v);
    }
    /// Calls f(id, old version, new version) for each entry that changes, in order. `keys` are the
    /// bytes of the keys that lead to `store`, and `gone` the dots that the merge takes from it.
    template <class F>
    void tell(const Store& store, entry_id path, const wire::detail::digest_prefix& keys,
              const containers::tree_set<dot>& gone, F& f) const {
        const auto stays = [&](const dot& d, const view&) { return !gone.contains(d); };
        const auto version = [&](const view& named, auto for_dots) {
            wire::writer w;
            write_entry(w, named, for_dots);
            return w.size() == 0 ? wire::digest{} : keys.digest_with(w.bytes());
        };
        for (const auto& [name, added] : entries_)
            detail::tell_change(store, name.view, added, stays, version, path, f);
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

    void note(const view& v, const dot* added) {
        const auto names_below = [&] { return &keys_.insert({v.key}).first->second; };
        found_.get(*v.key, keys_, names_below)->note(v.below, added);
    }
    template <class F>
    void tell(const Store& store, entry_id path, const wire::detail::digest_prefix& keys,
              const containers::tree_set<dot>& gone, F& f) const {
        const below none;
        for (const auto& [name, names] : keys_) {
            const auto* const held = dot_pass<Store>::map_in(store).entries().entry_of(*name.key);
            const key& spelled = held != nullptr ? held->first : *name.key;
            const key_scope scope(f, path, spelled);
            names.tell(held != nullptr ? held->second : none, scope.path,
                       keys.followed_by(wire::encode_nested(spelled)), gone, f);
        }
    }

private:
    containers::tree_map<key_pointer<key>, names_by_key<below>> keys_;
    long_key_results<names_by_key<below>*> found_;
};

} // namespace joinery::crdt::detail
