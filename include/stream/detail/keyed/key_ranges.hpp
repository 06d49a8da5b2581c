// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::stream::detail::keyed {

/// The least key that is greater than this one.
inline std::string successor_of(std::string_view key) { return std::string(key) + '\0'; }

/// A set of keys, as ranges from one key to before another. Scans use it to remember where they
/// have found only erased entries.
///
/// Invariant  ranges are not empty, and neither overlap nor touch.
class key_ranges {
public:
    bool empty() const { return ends_.empty(); }
    std::size_t memory() const { return memory_; }

    /// Moves a key of the set to the end of its range. Returns whether it was in the set.
    bool skip(std::string& key) const {
        const auto next = ends_.upper_bound(key);
        if (next == ends_.begin() || std::prev(next)->second <= key) return false;
        key = std::prev(next)->second;
        return true;
    }
    /// The start of the first range after the key, but at most `limit`.
    std::string next_start(std::string_view key, std::string_view limit) const {
        const auto next = ends_.upper_bound(key);
        return std::string(next != ends_.end() && next->first < limit ? next->first : limit);
    }

    void add(std::string from, std::string to) {
        if (from >= to) return;
        auto range = ends_.upper_bound(from);
        if (range != ends_.begin() && std::prev(range)->second >= from) --range;
        for (; range != ends_.end() && range->first <= to; range = erase(range)) {
            if (range->first < from) from = range->first;
            if (range->second > to) to = range->second;
        }
        insert(std::move(from), std::move(to));
    }
    /// Adds the key if that needs no further range.
    void extend(std::string_view key) {
        std::string after = successor_of(key);
        const auto next = ends_.upper_bound(after);
        if (next != ends_.begin() && std::prev(next)->second >= key)
            add(std::string(key), std::move(after));
    }
    void remove(std::string_view key) {
        const auto next = ends_.upper_bound(key);
        if (next == ends_.begin() || std::prev(next)->second <= key) return;
        auto [from, to] = std::pair<std::string, std::string>(*std::prev(next));
        erase(std::prev(next));
        insert(std::move(from), std::string(key));
        insert(successor_of(key), std::move(to));
    }
    void clear() {
        ends_.clear();
        memory_ = 0;
    }

private:
    using range_map = std::map<std::string, std::string, std::less<>>;
    /// A node of the map, and the overhead of three allocations.
    static constexpr std::size_t node_memory = sizeof(range_map::value_type) + 80;

    void insert(std::string from, std::string to) {
        if (from >= to) return;
        const std::size_t added = node_memory + from.size() + to.size();
        ends_.emplace(std::move(from), std::move(to));
        memory_ += added;
    }
    range_map::iterator erase(range_map::iterator range) {
        memory_ -= node_memory + range->first.size() + range->second.size();
        return ends_.erase(range);
    }

    range_map ends_; ///< by start
    std::size_t memory_ = 0;
};

} // namespace joinery::stream::detail::keyed
