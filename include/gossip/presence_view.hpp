// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/replica_id.hpp"
#include "../crdt/struct.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace joinery::gossip {

/// One run of a member: a restart keeps the name and changes the run.
struct presence_owner {
    BOOST_HANA_DEFINE_STRUCT(presence_owner, (std::string, name), (crdt::replica_id, run));
    friend bool operator==(const presence_owner&, const presence_owner&) = default;
};

template <class K, class V>
struct presence_entry {
    BOOST_HANA_DEFINE_STRUCT(presence_entry, (K, key), (V, value), (presence_owner, owner));
    friend bool operator==(const presence_entry&, const presence_entry&) = default;
};

/// What a watch reports: a join has no `before`, and a leave no `after`.
template <class K, class V>
struct presence_change {
    K key{};
    presence_owner owner;
    std::optional<V> before;
    std::optional<V> after;
    friend bool operator==(const presence_change&, const presence_change&) = default;
};

namespace detail {
template <class K, class V>
class presence_table;
} // namespace detail

/// The entries of the members that one reader has alive or suspect, its own included.
///
/// Value      a range of presence_entry, by key and then by run. Any call of the engine that is not
///            const may invalidate its iterators.
/// Cost       O(log n) plus the result; list_of also O(members).
template <class K, class V>
class presence_view {
public:
    using entry = presence_entry<K, V>;

    std::size_t size() const { return entries_.size(); }
    bool empty() const { return entries_.empty(); }
    auto begin() const { return entries_.begin(); }
    auto end() const { return entries_.end(); }
    /// The first entry whose key is not below `key`.
    auto lower_bound(const K& key) const { return entries_.lower_bound(place{key, {}}); }

    bool contains(const K& key) const { return has_key(lower_bound(key), key); }
    /// The entries of a key: one for each run that holds it.
    std::vector<entry> list(const K& key) const {
        std::vector<entry> found;
        for (auto at = lower_bound(key); has_key(at, key); ++at) found.push_back(*at);
        return found;
    }
    /// The entries of a member, by run and then by key.
    std::vector<entry> list_of(std::string_view member) const {
        std::vector<entry> found;
        for (const auto& [id, run] : runs_) {
            if (run.name != member) continue;
            for (const auto& each : run.slot_of)
                found.push_back(*entries_.find(place{each.first, id}));
        }
        return found;
    }

private:
    friend detail::presence_table<K, V>;

    using place = std::tuple<const K&, crdt::replica_id>;
    struct by_place {
        using is_transparent = void;
        static place of(const entry& each) { return {each.key, each.owner.run}; }
        static place of(const place& each) { return each; }
        bool operator()(const auto& a, const auto& b) const { return of(a) < of(b); }
    };
    /// The latest write to a slot that this reader has seen.
    struct row {
        std::uint64_t counter = 0;
        std::optional<K> key;
    };
    struct live_run {
        std::string name;
        std::map<std::uint64_t, row> rows = {};
        std::map<K, std::uint64_t> slot_of = {};
    };

    bool has_key(auto at, const K& key) const { return at != end() && !(key < at->key); }

    std::set<entry, by_place> entries_;
    std::map<crdt::replica_id, live_run> runs_;
};

} // namespace joinery::gossip
