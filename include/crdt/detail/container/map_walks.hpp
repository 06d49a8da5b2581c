// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../pieces.hpp"
#include "../value/element.hpp"
#include "chunk_splice.hpp"
#include "ordered_chunks.hpp"

#include <cstddef>
#include <utility>

// How a g_map passes over many entries of its ordered_chunks.
namespace joinery::crdt::detail {

/// Whether the delta is large, and has at least as many keys as the map has among them. So it is
/// with the pieces of a state transfer, which are then passed in order instead of searched for.
template <class Map>
bool is_sparse_among(const Map& map, const Map& delta) {
    constexpr std::size_t many = 16;
    if (delta.size() < many) return false;
    auto at = map.lower_bound(delta.begin()->first);
    for (std::size_t left = delta.size(); left > 0 && at != map.end(); --left) ++at;
    return at == map.end() || detail::key_less(delta.back().first, at->first);
}

/// Joins an entry that belongs at `at` or later, and passes it. True if the map grew.
template <class Map, class Entry, class Join, class Added>
bool merge_entry(Map& into, Entry&& entry, typename Map::iterator& at, Join& join_values,
                 Added& added) {
    const auto& key = entry.first;
    bool same = at != into.end() && detail::key_equal(at->first, key);
    if (!same) {
        at.skip_to(key);
        same = at != into.end() && detail::key_equal(at->first, key);
    }
    bool grew = true;
    if (same) {
        grew = detail::spelled_before(key, at->first);
        if (grew) into.respell(at, key);
        grew |= join_values(at->second, entry.second);
    } else {
        at = into.insert(at, typename Map::value_type(std::forward<Entry>(entry)));
        added(at->second);
    }
    ++at;
    return grew;
}

/// The same for the entry of the usual delta: one search, and no iterator. Precondition: equal keys
/// have equal bytes.
template <class Map, class Entry, class Join, class Added>
bool merge_lone(Map& into, Entry&& entry, Join& join_values, Added& added) {
    const auto at = into.seek(entry.first);
    if (at.entry != nullptr) return join_values(at.entry->second, entry.second);
    added(into.insert(at, typename Map::value_type(std::forward<Entry>(entry))).second);
    return true;
}

/// Gives an empty map all entries of another one.
template <class Map, class Added>
bool fill_empty(Map& into, Map all, Added& added) {
    into = std::move(all);
    for (auto& entry : into) added(entry.second);
    return true;
}

/// See g_map::merge. Precondition: `from` is not empty.
template <class Map, class Join, class Added>
bool merge_copies(Map& into, const Map& from, Join& join_values, Added& added) {
    if constexpr (one_spelling<typename Map::key_type>())
        if (const auto* const only = from.lone())
            return detail::merge_lone(into, *only, join_values, added);
    if (into.empty()) return detail::fill_empty(into, from, added);
    bool grew = false;
    const auto take = [&](const auto& entry, auto& at) {
        grew |= detail::merge_entry(into, entry, at, join_values, added);
    };
    // Maps are often made of keys that ascend. Where the other side is large, keys are passed in
    // order; else each is looked for.
    const bool appends = detail::key_less(into.back().first, from.begin()->first);
    const bool walks = !appends && into.worth_a_walk(from.size());
    Map::search_each(into, from, take, walks || appends, walks ? into.begin() : into.end());
    return grew;
}

/// The same, after which `from` can only be destroyed.
template <class Map, class Join, class Added>
bool merge_originals(Map& into, Map& from, Join& join_values, Added& added) {
    if constexpr (one_spelling<typename Map::key_type>())
        if (auto* const only = from.lone())
            return detail::merge_lone(into, std::move(*only), join_values, added);
    if (into.empty()) return detail::fill_empty(into, std::move(from), added);
    const bool walks = detail::is_sparse_among(into, from);
    const auto first = walks ? into.lower_bound(from.begin()->first) : into.end();
    if (walks && first == into.end() && chunk_splice<Map>::take(into, from, added)) return true;
    bool grew = false;
    const auto take = [&](auto& entry, auto& at) {
        grew |= detail::merge_entry(into, std::move(entry), at, join_values, added);
    };
    Map::search_each(into, from, take, walks, first);
    return grew;
}

/// See write_next_piece. Precondition: the keys have their order on the wire too.
template <class Map>
bool write_entries(wire::writer& w, const Map& map, piece_cursor& at) {
    const auto from = at.resume<typename Map::key_type>();
    if (!from) return false;
    auto entry = map.lower_bound(*from), ahead = entry;
    wire::writer body;
    std::size_t count = 0;
    for (std::size_t n = 0; entry != map.end() && at.room() != 0; ++entry, ++count, --n) {
        for (; n < 16 && ahead != map.end(); ++n, ++ahead) detail::prefetch_payload(*ahead);
        wire::put(body, entry->first);
        const std::size_t start = body.size();
        wire::put(body, entry->second);
        at.take(body.size() - start);
    }
    if (entry == map.end()) return false;
    at.pause(entry->first);
    w.varint(count);
    w.raw(body.bytes());
    return true;
}

} // namespace joinery::crdt::detail
