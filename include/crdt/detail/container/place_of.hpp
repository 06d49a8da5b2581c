// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../dot.hpp"
#include "../../replica_id.hpp"
#include "../counter/signed_int128.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace joinery::crdt::detail {

/// What is spread evenly over all numbers in keys of many replicas, whose ids are hashes.
inline std::uint64_t hash_in(replica_id key) { return key.value; }
inline std::uint64_t hash_in(const dot& key) { return key.replica.value; }

/// The place of a key if it is near to a guess: the keys around that are counted without a branch.
/// More than n if it is not. Precondition: n >= Window.
template <std::size_t Window, class Key>
std::size_t place_near(const Key* keys, std::size_t n, const Key& key, std::int64_t guess) {
    const auto last = static_cast<std::int64_t>(n - Window);
    const auto from = static_cast<std::size_t>(
        std::clamp<std::int64_t>(guess - std::int64_t{Window / 2}, 0, last));
    std::size_t below = 0;
    for (std::size_t i = 0; i < Window; ++i) below += keys[from + i] < key ? 1U : 0U;
    const bool starts = below != 0 || from == 0 || keys[from - 1] < key;
    const bool ends = below != Window || from + Window == n || !(keys[from + Window] < key);
    return starts && ends ? from + below : n + 1;
}

/// The place of the first of n sorted keys that is not below `key`.
template <class Key>
std::size_t searched_place(const Key* keys, std::size_t n, const Key& key) {
    const auto* from = keys;
    for (auto left = n; left > 1;) {
        const auto half = left / 2;
        from += half & (std::size_t{0} - static_cast<std::size_t>(from[half - 1] < key));
        left -= half;
    }
    return static_cast<std::size_t>(from - keys) + (n != 0 && *from < key ? 1 : 0);
}
/// The same for all keys of a state, so that hashes among them are spread evenly.
template <class Key>
std::size_t place_of(const Key* keys, std::size_t n, const Key& key) {
    if constexpr (requires { hash_in(key); }) {
        if (constexpr std::size_t window = 16; n >= 2 * window) {
            // The place follows nearly from the hash: one guess, and a better one.
            const auto hash = hash_in(key);
            const auto first = static_cast<std::size_t>((uint128{hash} * n) >> 64);
            const auto off = static_cast<std::int64_t>(hash - hash_in(keys[first]));
            const auto step =
                static_cast<std::int64_t>((int128{off} * static_cast<int128>(n)) >> 64);
            const auto place =
                place_near<window>(keys, n, key, static_cast<std::int64_t>(first) + step);
            if (place <= n) return place;
        }
    }
    return searched_place(keys, n, key);
}

} // namespace joinery::crdt::detail
