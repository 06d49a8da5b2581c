// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/prefetch.hpp"
#include "dot_pass.hpp"
#include "dot_store.hpp"

#include <array>
#include <cstddef>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// Compares two dot_maps in one pass, so that the join of nearly equal maps searches only for the
/// dots in which they differ.
struct differing_dots {
    /// At least the dots that only one map holds, or that have different views in the two.
    template <class K, class S>
    static causal_context between(const dot_map<K, S>& a, const dot_map<K, S>& b) {
        // With one dot below a key, the order of the dots is mostly that of memory.
        return a.dot_count() < 2 * a.entries().size() ? by_dot(a, b) : by_key(a, b);
    }

private:
    template <class K, class S>
    static const map_entry<K, S>& entry_at(const map_entry<K, S>& entry) {
        return entry;
    }
    template <class K, class S>
    static const map_entry<K, S>& entry_at(const map_entry<dot, map_entry<K, S>*>& indexed) {
        return *indexed.second;
    }

    /// Runs ahead of a pass over an index or over entries. It prefetches each entry, some steps
    /// later what that points to, and later again what a set's elements point to.
    template <class Cursor>
    class prefetcher {
    public:
        explicit prefetcher(Cursor first) : next_(first) {
            for (std::size_t i = 0; i < 3 * distance; ++i) advance();
        }
        void advance() {
            const entry* const first = next_ == Cursor{} ? nullptr : &entry_at(*next_++);
            const entry* const second = std::exchange(loading_[turn_], first);
            const entry* const third = std::exchange(following_[turn_], second);
            turn_ = (turn_ + 1) % distance;
            if (first != nullptr) containers::prefetch_ends(first);
            if (second != nullptr) detail::prefetch_payload(*second);
            if constexpr (requires { prefetch_elements(third->second); })
                if (third != nullptr) prefetch_elements(third->second);
        }

    private:
        using entry = std::remove_cvref_t<decltype(entry_at(*std::declval<Cursor>()))>;
        static constexpr std::size_t distance = 4;

        Cursor next_;
        std::array<const entry*, distance> loading_{};
        std::array<const entry*, distance> following_{};
        std::size_t turn_ = 0;
    };

    /// Passes through two ordered_chunks at once. Calls differs(item) for each item whose key only
    /// one has, and for both items of a key unless are_same(a's, b's).
    template <class Map, class Same, class Differs>
    static void compare(const Map& a, const Map& b, Same are_same, Differs differs) {
        auto left = a.begin(), right = b.begin();
        prefetcher ahead_left(left), ahead_right(right);
        while (left != a.end() || right != b.end()) {
            const bool are_both = left != a.end() && right != b.end();
            const bool is_same = are_both && are_same(*left, *right);
            const bool takes_left =
                is_same || (are_both ? !(right->first < left->first) : left != a.end());
            if (!is_same) differs(takes_left ? *left : *right);
            if (takes_left) {
                ++left;
                ahead_left.advance();
            }
            if (is_same || !takes_left) {
                ++right;
                ahead_right.advance();
            }
        }
    }

    template <class K, class S>
    static causal_context by_key(const dot_map<K, S>& a, const dot_map<K, S>& b) {
        causal_context dots;
        compare(
            a.stores_, b.stores_, [](const auto& x, const auto& y) { return x == y; },
            [&](const auto& entry) {
                entry.second.for_each([&](const dot& d, const auto&) { dots.add(d); });
            });
        return dots;
    }

    template <class K, class S>
    static causal_context by_dot(const dot_map<K, S>& a, const dot_map<K, S>& b) {
        causal_context dots;
        using map = dot_map<K, S>;
        dot_pass<map> pass;
        const auto are_same = [&](const auto& x, const auto& y) {
            return x.first == y.first && pass.compare(map::view_of(x), map::view_of(y)) == 0;
        };
        compare(a.index_, b.index_, are_same, [&](const auto& item) { dots.add(item.first); });
        return dots;
    }
};

} // namespace joinery::crdt::detail
