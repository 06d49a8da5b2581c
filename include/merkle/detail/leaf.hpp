// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/column.hpp"
#include "../../containers/prefetch.hpp"
#include "../../wire/hash.hpp"
#include "cell.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>

namespace joinery::merkle::detail::leaves {

/// The records below a node of the trie, by ascending position. At a `depth`, positions share that
/// many leading nibbles.
using leaf = containers::column<record>;

inline constexpr std::size_t nearby = 8; // records that a guess is usually off by, at most

inline leaf::const_iterator lower(const leaf& records, std::uint64_t position) {
    return std::lower_bound(
        records.begin(), records.end(), position,
        [](const record& held, std::uint64_t wanted) { return held.position < wanted; });
}

/// Where a position should be if those of the leaf are spread evenly.
inline std::size_t guess(const leaf& records, std::uint64_t position, unsigned depth) {
    const std::uint64_t part = depth >= 16 ? 0 : (position << (4 * depth)) >> 32U;
    return wire::as_size((part * records.size()) >> 32U);
}

inline void prefetch(const record* at) {
    containers::prefetch_for_write(at);
    containers::side_effect();
}

/// An insertion moves all records behind its place.
inline void prefetch(const leaf& records, std::uint64_t position, unsigned depth) {
    const std::size_t at = guess(records, position, depth);
    for (std::size_t i = at - (std::min)(at, nearby); i < records.size(); i += 4)
        prefetch(&records[i]);
}

/// The first record that is not before a position: two interpolations and a few steps.
inline std::size_t search(const leaf& records, std::uint64_t position, unsigned depth) {
    if (records.empty()) return 0;
    const std::size_t first = guess(records, position, depth);
    const std::size_t met = guess(records, records[first].position, depth);
    std::size_t at = (std::min)(2 * first - (std::min)(met, 2 * first), records.size());
    for (std::size_t steps = 0; steps < nearby; ++steps) {
        if (at < records.size() && records[at].position < position)
            ++at;
        else if (at > 0 && records[at - 1].position >= position)
            --at;
        else
            return at;
    }
    return static_cast<std::size_t>(lower(records, position) - records.begin());
}

inline void insert(leaf& records, std::size_t place, const record& fresh) {
    if (records.size() == records.capacity())
        records.reserve(records.size() + records.size() / 16 + 4);
    records.insert(records.begin() + place, fresh);
}

/// Adds each version to that at its position. Returns the change of the count and the digest.
template <class Cell>
Cell add(leaf& records, std::span<const record> added, const wire::keyed_hasher& hasher) {
    leaf both;
    both.reserve(records.size() + added.size());
    Cell change;
    const record* next = records.begin();
    for (const record& each : added) {
        for (; next != records.end() && next->position <= each.position; ++next)
            both.push_back(*next);
        if (both.empty() || both.back().position != each.position) {
            both.push_back(each);
            ++change.count;
        } else {
            change.sum -= leaf_digest(hasher, each.position, both.back().version);
            both.back().version += each.version;
        }
        change.sum += leaf_digest(hasher, each.position, both.back().version);
    }
    both.append(next, records.end());
    records = std::move(both);
    return change;
}

} // namespace joinery::merkle::detail::leaves
