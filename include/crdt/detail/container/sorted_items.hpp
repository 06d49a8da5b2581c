// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "compare_keys.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// An item, and while it is sorted some bytes of its key.
template <class Item>
struct ranked_item {
    const Item* item;
    std::uint64_t rank;
};

/// Sorts by rank, equal ones in the order that they had: a pass for each byte in which any differ.
template <class Item>
void sort_by_rank(containers::column<ranked_item<Item>>& all) {
    std::uint64_t differing = 0;
    for (const auto& each : all) differing |= each.rank ^ all.front().rank;
    containers::column<ranked_item<Item>> next(all.size());
    for (unsigned shift = 0; shift < 64; shift += 8) {
        const auto byte_of = [shift](std::uint64_t rank) {
            return static_cast<std::uint8_t>(rank >> shift);
        };
        if (byte_of(differing) == 0) continue;
        std::array<std::size_t, 256> places{};
        for (const auto& each : all) ++places[byte_of(each.rank)];
        std::size_t before = 0;
        for (std::size_t& place : places) before += std::exchange(place, before);
        for (const auto& each : all) next[places[byte_of(each.rank)]++] = each;
        std::swap(all, next);
    }
}

/// Ranks strings by the eight characters behind those with which all begin.
template <class Item>
void rank_texts(containers::column<ranked_item<Item>>& all) {
    std::string_view common = all.front().item->first;
    for (const auto* each = all.begin(); each != all.end() && !common.empty(); ++each) {
        const std::string_view key = each->item->first;
        if (!key.starts_with(common))
            common = {common.begin(),
                      std::mismatch(common.begin(), common.end(), key.begin(), key.end()).first};
    }
    for (auto& each : all) {
        const auto& key = each.item->first;
        each.rank = first_word(key.data() + common.size(), key.size() - common.size());
    }
}

/// The items, pairs of a key and anything else, by ascending key; those of one key in the order
/// that they had.
///
/// Cost       O(n) if they are in order, or if the keys are integers or strings that differ within
///            eight characters; else O(n log n).
template <class Items, class Item = typename Items::value_type>
containers::column<ranked_item<Item>> sorted_items(const Items& items) {
    using key = std::remove_cvref_t<decltype(std::declval<const Item&>().first)>;
    const auto earlier = [](const ranked_item<Item>& a, const ranked_item<Item>& b) {
        return detail::key_less(a.item->first, b.item->first);
    };
    containers::column<ranked_item<Item>> all;
    all.reserve(items.size());
    bool sorted = true;
    for (const auto& item : items) {
        sorted = sorted && (all.empty() || !earlier({&item, 0}, all.back()));
        all.push_back({&item, 0});
    }
    if (sorted) return all;
    if (all.size() >= 64) { // fewer are not worth the passes
        if constexpr (is_text<key>) {
            detail::rank_texts(all);
            detail::sort_by_rank(all);
        } else if constexpr (std::is_integral_v<key> && sizeof(key) <= 8) {
            constexpr std::uint64_t zero = std::is_signed_v<key> ? std::uint64_t{1} << 63U : 0;
            for (auto& each : all) each.rank = zero + static_cast<std::uint64_t>(each.item->first);
            detail::sort_by_rank(all);
        }
    }
    for (auto *from = all.begin(), *to = from; from != all.end(); from = to) {
        while (to != all.end() && to->rank == from->rank) ++to;
        if (to - from > 1) std::stable_sort(from, to, earlier);
    }
    return all;
}

} // namespace joinery::crdt::detail
