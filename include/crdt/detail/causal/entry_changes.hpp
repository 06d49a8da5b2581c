// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "dot_pass.hpp"
#include "entry_versions.hpp"
#include "names_by_key.hpp"

namespace joinery::crdt::detail {

/// crdt::changes of a causal value, for a merge of `theirs` into `mine`.
template <class Store>
class entry_changes {
public:
    entry_changes(const Store& mine, const causal_context& seen, const Store& theirs,
                  const causal_context& their_seen)
        : mine_(mine), seen_(seen), theirs_(theirs), their_seen_(their_seen) {}

    template <class F>
    void tell(entry_id path, F& f) const {
        if (tell_additions(path, f) || tell_by_entry(path, f)) return;
        if constexpr (keyed_store<Store>) tell_by_key(path, f);
    }

private:
    using view = typename Store::view;

    static constexpr auto version = [](const view& v, auto for_dots) {
        return entry_version(v, for_dots);
    };

    /// Calls f(dot, view, whether it comes) for each dot that the merge adds or takes away. One
    /// that it replaces does both.
    template <class F>
    void for_each_moved(F f) const {
        dot_pass<Store> pass;
        theirs_.for_each([&](const dot& d, const view& v) {
            const auto held = mine_.at(d);
            if (held ? pass.compare(*held, v) >= 0 : seen_.contains(d)) return;
            if (held) f(d, *held, false);
            f(d, v, true);
        });
        mine_.for_each_in(their_seen_, [&](const dot& d, const view& v) {
            if (!theirs_.holds(d)) f(d, v, false);
        });
    }

    /// Returns false without calling f unless there are many dots, all unseen, under short keys.
    template <class F>
    bool tell_additions(entry_id path, F& f) const {
        if (has_spellings<view> || theirs_.dot_count() < 16) return false;
        if (!their_seen_.intersection(seen_).empty()) return false;
        bool has_long_key = false;
        theirs_.for_each_leaf([&](const view& v) {
            has_long_key = has_long_key || names_by_key<Store>::has_long_key(v);
        });
        if (has_long_key) return false;
        const auto stays = [](const dot&, const view&) { return true; };
        theirs_.for_each_leaf([&](const view& named) {
            const auto their_dots = [&](auto each) { theirs_.for_leaf(named, each); };
            if (!mine_.has_leaf(named))
                return tell_entry(f, path, named, wire::digest{}, entry_version(named, their_dots));
            added_dots<view> added;
            their_dots([&](const dot& d, const view& v) { added.emplace_back(d, v); });
            detail::tell_change(mine_, named, added, stays, version, path, f);
        });
        return true;
    }

    /// Returns false without calling f if a key is long.
    template <class F>
    bool tell_by_entry(entry_id path, F& f) const {
        containers::tree_map<entry_name<view>, added_dots<view>> named;
        bool is_left = false;
        for_each_moved([&](const dot& d, const view& v, bool comes) {
            is_left = is_left || names_by_key<Store>::has_long_key(v);
            if (is_left) return;
            auto& added = named[{v}];
            if (comes) added.emplace_back(d, v);
        });
        if (is_left) return false;
        const auto stays = [&](const dot& d, const view& v) {
            if (!their_seen_.contains(d)) return true;
            const auto other = theirs_.at(d);
            return other && compare_views(v, *other) >= 0;
        };
        for (const auto& [name, added] : named)
            detail::tell_change(mine_, name.view, added, stays, version, path, f);
        return true;
    }

    /// Makes the same calls of f.
    template <class F>
    void tell_by_key(entry_id path, F& f) const {
        names_by_key<Store> names;
        containers::tree_set<dot> gone;
        for_each_moved([&](const dot& d, const view& v, bool comes) {
            names.note(v, comes ? &d : nullptr);
            if (!comes) gone.insert(d);
        });
        names.tell(mine_, path, {}, gone, f);
    }

    const Store& mine_;
    const causal_context& seen_;
    const Store& theirs_;
    const causal_context& their_seen_;
};

} // namespace joinery::crdt::detail
