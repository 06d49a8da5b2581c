// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "sorted_items.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::crdt::detail {

/// Sorts addresses by what they point to, and of equal elements keeps the first.
template <class T>
class distinct_sorted {
public:
    static void sort(std::vector<const T*>& all) {
        all.resize(all.size() <= few ? by_insertion(all) : by_radix(all));
    }

private:
    static constexpr std::size_t few = 16;

    /// Both return how many are kept.
    static std::size_t by_insertion(std::vector<const T*>& all) {
        std::size_t kept = 0;
        for (const T* const each : all) {
            std::size_t at = kept;
            while (at != 0 && *each < *all[at - 1]) --at;
            if (at != 0 && *all[at - 1] == *each) continue;
            for (std::size_t to = kept++; to != at; --to) all[to] = all[to - 1];
            all[at] = each;
        }
        return kept;
    }
    static std::size_t by_radix(std::vector<const T*>& all) {
        struct item {
            const T& first;
        };
        containers::column<item> items;
        items.reserve(all.size());
        for (const T* const each : all) items.push_back({*each});
        std::size_t kept = 0;
        std::uint64_t rank = 0;
        for (const auto& each : detail::sorted_items(items)) {
            const T& element = each.item->first;
            // Elements of different ranks differ, which saves a look at them.
            if (kept == 0 || each.rank != rank || !(*all[kept - 1] == element))
                all[kept++] = &element;
            rank = each.rank;
        }
        return kept;
    }
};

} // namespace joinery::crdt::detail
