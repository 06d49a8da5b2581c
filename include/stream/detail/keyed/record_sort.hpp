// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "records.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

inline constexpr std::size_t key_head_bytes = 7;

/// The first seven bytes of a key, and then its size up to eight. Keys with different heads sort as
/// their heads do.
inline std::uint64_t head_of(std::string_view key) {
    const auto byte = [&](std::size_t index) {
        return std::uint64_t{static_cast<unsigned char>(key[index])} << (56 - 8 * index);
    };
    if (key.size() > key_head_bytes) {
        // Compilers turn these eight bytes into one load.
        const std::uint64_t word =
            byte(0) | byte(1) | byte(2) | byte(3) | byte(4) | byte(5) | byte(6) | byte(7);
        return (word & ~std::uint64_t{0xff}) | (key_head_bytes + 1);
    }
    std::uint64_t head = key.size();
    for (std::size_t index = 0; index < key.size(); ++index) head |= byte(index);
    return head;
}

/// A stable radix sort of records. It sorts the heads of the keys, and reads a key again only if
/// another has the same head.
class record_sort {
public:
    explicit record_sort(std::span<const record> records)
        : records_(records), items_(records.size()) {
        for (std::size_t index = 0; index < items_.size(); ++index) items_[index].index = index;
        std::vector<item> buffer(items_.size());
        // A stack replaces recursion, since keys may share 64 KiB.
        for (ties_.push_back({items_, 0}); !ties_.empty();) {
            const auto [items, depth] = ties_.back();
            ties_.pop_back();
            for (item& each : items) each.head = head_of(records_[each.index].key.substr(depth));
            sort_by_head(items, buffer);
            resolve_ties(items, depth);
        }
    }

    /// The last record of each key, in the order of the keys.
    std::vector<record> latest() const {
        std::vector<record> result;
        result.reserve(items_.size() - superseded_count_);
        for (const item& each : items_)
            if (each.index != superseded) result.push_back(records_[each.index]);
        return result;
    }

private:
    struct item {
        std::uint64_t head;
        std::size_t index; ///< of the record
    };
    /// Items whose keys agree in the first `depth` bytes.
    struct tie {
        std::span<item> items;
        std::size_t depth;
    };
    static constexpr std::size_t superseded = SIZE_MAX;
    /// Up to this size, an insertion sort is quicker than a pass over 256 buckets.
    static constexpr std::size_t max_insertion_sort = 32;

    static void insertion_sort(std::span<item> items) {
        for (std::size_t next = 1; next < items.size(); ++next) {
            const item inserted = items[next];
            std::size_t position = next;
            for (; position > 0 && inserted.head < items[position - 1].head; --position)
                items[position] = items[position - 1];
            items[position] = inserted;
        }
    }
    /// Distributes the items by the highest eight bits that differ, and then sorts each bucket.
    static void sort_by_head(std::span<item> items, std::span<item> buffer) {
        if (items.size() <= max_insertion_sort) return insertion_sort(items);
        std::uint64_t differing_bits = 0;
        for (const item& each : items) differing_bits |= each.head ^ items.front().head;
        if (differing_bits == 0) return;
        const int shift = (std::max)(56 - std::countl_zero(differing_bits), 0);
        const auto bucket_of = [shift](const item& each) {
            return static_cast<std::uint8_t>(each.head >> shift);
        };

        std::array<std::size_t, 256> positions{};
        for (const item& each : items) ++positions[bucket_of(each)];
        std::size_t sum = 0;
        for (std::size_t& position : positions) sum += std::exchange(position, sum);
        for (const item& each : items) buffer[positions[bucket_of(each)]++] = each;
        std::ranges::copy(buffer.first(items.size()), items.begin());

        std::size_t begin = 0;
        for (const std::size_t end : positions) {
            if (end - begin > 1) sort_by_head(items.subspan(begin, end - begin), buffer);
            begin = end;
        }
    }
    /// Items with equal heads either have equal keys, or need to be sorted by their next bytes.
    void resolve_ties(std::span<item> sorted, std::size_t depth) {
        while (!sorted.empty()) {
            const std::uint64_t head = sorted.front().head;
            std::size_t count = 1;
            while (count < sorted.size() && sorted[count].head == head) ++count;
            if (count > 1 && (head & 0xffU) > key_head_bytes) {
                ties_.push_back({sorted.first(count), depth + key_head_bytes});
            } else {
                for (item& each : sorted.first(count - 1)) each.index = superseded;
                superseded_count_ += count - 1;
            }
            sorted = sorted.subspan(count);
        }
    }

    std::span<const record> records_;
    std::vector<item> items_;
    std::vector<tie> ties_;
    std::size_t superseded_count_ = 0;
};

/// Sorts by key, and keeps the last record of each.
inline void keep_latest(std::vector<record>& records) {
    if (records.size() > 1) records = record_sort(records).latest();
}

} // namespace joinery::stream::detail::keyed
