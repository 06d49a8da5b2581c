// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../../entries.hpp"
#include "../causal/keyed_stores.hpp"
#include "../causal/long_keys.hpp"
#include "../value/bottom.hpp"
#include "block_versions.hpp"
#include "dot_blocks.hpp"
#include "sequence_views.hpp"

#include <cstdint>
#include <utility>

namespace joinery::crdt::detail {

/// Some live dots of a sequence, or of a map of sequences.
template <class Store>
struct some_of {
    const Store& store;
    dot_blocks dots;
};

/// Tells a visitor about the entries of a sequence or of a map of sequences, in the order of their
/// keys. See entries.hpp for what a visitor is.
///
/// Cost       a key is hashed once, however many blocks lie below it.
template <class Visitor>
class block_entries {
public:
    explicit block_entries(Visitor& visitor) : visitor_(visitor) {}

    /// Calls visitor(id, version) for each entry.
    template <class Store>
    void tell_all(const Store& store, entry_id path, const entry_keys& keys) const {
        if constexpr (is_sequence<Store>) {
            const key_trail* const trail = trail_of(visitor_);
            const bool needs_versions = trail == nullptr || trail->needs_versions;
            store.for_blocks([&](const dot& name, std::uint64_t dots) {
                tell(path, name,
                     block_version::of(keys, {name, needs_versions ? dots : 0}, store).digest);
            });
        } else {
            for (const auto& [key, below] : store.entries())
                tell_all(below, key_scope(visitor_, path, key).path, keys.followed_by(key));
        }
    }

    /// The same for those entries of `mine` in which either side has some of its dots.
    template <class Store>
    void tell_held(const some_of<Store>& mine, const some_of<Store>& theirs, entry_id path) const {
        walk(mine, theirs, path, {}, [&](const auto& block) {
            if (const wire::digest now = block.version(); !now.zero())
                tell(block.path, block.name, now);
        });
    }
    /// The same for the entries that some dots of another store name, even if `mine` lacks them.
    template <class Store>
    void tell_named(const Store& mine, const some_of<Store>& theirs, entry_id path) const {
        walk(some_of<Store>{mine, {}}, theirs, path, {},
             [&](const auto& block) { tell(block.path, block.name, block.version()); });
    }
    /// Calls visitor(id, old version, new version) for each entry that changes if some dots leave a
    /// store, and some of another store arrive there.
    template <class Store>
    void tell_changes(const some_of<Store>& leaving, const some_of<Store>& arriving,
                      entry_id path) const {
        walk(leaving, arriving, path, {}, [&](const auto& block) {
            const wire::digest old = block.version();
            const block_version now = block.next_version();
            if (old == now.digest) return;
            const entry_bound bound(trail_of(visitor_), now.most_bytes);
            tell(block.path, block.name, old, now.digest);
        });
    }

private:
    /// One block of two sequences under the same keys, with some dots of each.
    template <class Store>
    struct block_pair {
        entry_id path; ///< of the sequences
        const entry_keys& keys;
        dot name;
        const Store& mine;
        std::uint64_t of_mine;
        const Store& theirs;
        std::uint64_t of_theirs;
        std::uint64_t alive = mine.alive_in(name);

        wire::digest version() const { return block_version::of(keys, {name, alive}, mine).digest; }
        /// With their dots in place of mine.
        block_version next_version() const {
            return block_version::of(keys, name, mine, alive & ~of_mine, theirs, of_theirs);
        }
    };

    void tell(entry_id path, const dot& name, const auto&... versions) const {
        visitor_(key_scope(visitor_, path, name).path, versions...);
    }

    /// Calls f(block_pair) for each entry in which either side has some of its dots.
    template <class Store, class F>
    void walk(const some_of<Store>& mine, const some_of<Store>& theirs, entry_id path,
              const entry_keys& keys, const F& f) const {
        if constexpr (is_sequence<Store>) {
            const auto visit = [&](const dot& name, std::uint64_t of_mine,
                                   std::uint64_t of_theirs) {
                f(block_pair<Store>{path, keys, name, mine.store, of_mine, theirs.store,
                                    of_theirs});
            };
            dot_blocks::for_union(mine.dots, theirs.dots, visit);
        } else {
            walk_keys(mine, theirs, path, keys, f);
        }
    }
    template <class Store, class F>
    void walk_keys(const some_of<Store>& mine, const some_of<Store>& theirs, entry_id path,
                   const entry_keys& keys, const F& f) const {
        using below = store_below<Store>;
        struct shares {
            dot_blocks of_mine, of_theirs;
            const below* theirs = &bottom_of<below>();
        };
        containers::tree_map<key_pointer<key_of_map<Store>>, shares> by_key;
        mine.store.for_each_share(mine.dots, [&](const auto& entry, dot_blocks dots) {
            by_key[{&entry.first}].of_mine = std::move(dots);
        });
        theirs.store.for_each_share(theirs.dots, [&](const auto& entry, dot_blocks dots) {
            shares& found = by_key[{&entry.first}];
            found.of_theirs = std::move(dots);
            found.theirs = &entry.second;
        });
        for (auto& [name, each] : by_key) {
            // A map keeps the spelling of a key that it has.
            const auto* const held = mine.store.entries().entry_of(*name.key);
            const auto& key = held != nullptr ? held->first : *name.key;
            const below& store = held != nullptr ? held->second : bottom_of<below>();
            walk(some_of<below>{store, std::move(each.of_mine)},
                 some_of<below>{*each.theirs, std::move(each.of_theirs)},
                 key_scope(visitor_, path, key).path, keys.followed_by(key), f);
        }
    }

    Visitor& visitor_;
};

} // namespace joinery::crdt::detail
