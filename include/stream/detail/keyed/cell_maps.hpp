// SPDX-License-Identifier: Apache-2.0
#pragma once

// The two maps in which an open_table keeps its cells. In both, a cell stays in its place until it
// is erased. add() takes only a key that is absent, and erase() only one that is present.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

template <class Cell>
class sorted_cells {
public:
    bool empty() const { return cells_.empty(); }
    Cell* find(std::string_view key) {
        const auto found = cells_.find(key);
        return found == cells_.end() ? nullptr : &found->second;
    }
    /// The least key from this one on, or null.
    const std::string* first(std::string_view from) const {
        const bool is_least = empty() || from <= cells_.begin()->first;
        const auto found = is_least ? cells_.begin() : cells_.lower_bound(from);
        return found == cells_.end() ? nullptr : &found->first;
    }
    void for_each(auto visit) const {
        for (const auto& [key, cell] : cells_) visit(key, cell);
    }

    Cell& add(const std::string& key, Cell cell) {
        return cells_.emplace(key, std::move(cell)).first->second;
    }
    void erase(const std::string& key) { cells_.erase(key); }
    void clear() { cells_.clear(); }

private:
    std::map<std::string, Cell, std::less<>> cells_;
};

/// Unlike std::unordered_map, a lookup reads no entry but its own, and few additions allocate.
///
/// Invariant  the buckets are a power of two, at most half full, and probed linearly.
template <class Cell>
class hashed_cells {
public:
    bool empty() const { return size() == 0; }
    Cell* find(std::string_view key) {
        if (buckets_.empty()) return nullptr;
        const bucket found = buckets_[place_of(key)];
        return found.is_used() ? &entries_[found.entry]->cell : nullptr;
    }
    void for_each(auto visit) const {
        for (const std::optional<entry>& each : entries_)
            if (each) visit(each->key, each->cell);
    }

    Cell& add(const std::string& key, Cell cell) {
        if (2 * size() >= buckets_.size()) grow();
        if (vacant_.empty()) {
            entries_.emplace_back();
            vacant_.push_back(static_cast<std::uint32_t>(entries_.size() - 1));
        }
        entry& made = entries_[vacant_.back()].emplace(entry{key, std::move(cell)});
        insert({hash_of(key), vacant_.back()});
        vacant_.pop_back();
        return made.cell;
    }
    void erase(const std::string& key) {
        std::size_t at = place_of(key);
        vacant_.push_back(buckets_[at].entry);
        entries_[vacant_.back()].reset();
        buckets_[at] = {};
        // The gap must not end the search for those behind it.
        for (at = next(at); buckets_[at].is_used(); at = next(at))
            insert(std::exchange(buckets_[at], {}));
    }
    /// It keeps the room for as many cells as it has had.
    void clear() {
        buckets_ = std::vector<bucket>(entries_.empty() ? 0 : std::bit_ceil(2 * entries_.size()));
        entries_.clear();
        vacant_.clear();
    }

private:
    struct entry {
        std::string key;
        Cell cell;
    };
    struct bucket {
        std::uint32_t hash = 0;
        std::uint32_t entry = UINT32_MAX;

        bool is_used() const { return entry != UINT32_MAX; }
    };

    static std::uint32_t hash_of(std::string_view key) {
        return static_cast<std::uint32_t>(std::hash<std::string_view>()(key));
    }
    std::size_t size() const { return entries_.size() - vacant_.size(); }
    std::size_t home_of(std::uint32_t hash) const { return hash & (buckets_.size() - 1); }
    std::size_t next(std::size_t at) const { return (at + 1) & (buckets_.size() - 1); }

    /// The key's bucket, or an unused one.
    std::size_t place_of(std::string_view key) const {
        const std::uint32_t hash = hash_of(key);
        std::size_t at = home_of(hash);
        for (; buckets_[at].is_used(); at = next(at))
            if (buckets_[at].hash == hash && entries_[buckets_[at].entry]->key == key) break;
        return at;
    }
    void insert(bucket added) {
        std::size_t at = home_of(added.hash);
        while (buckets_[at].is_used()) at = next(at);
        buckets_[at] = added;
    }
    void grow() {
        if (size() > UINT32_MAX / 4)
            throw std::length_error("keyed_state: an epoch changes too many keys of one group");
        const std::size_t count = (std::max)(std::size_t{8}, 2 * buckets_.size());
        for (const bucket each : std::exchange(buckets_, std::vector<bucket>(count)))
            if (each.is_used()) insert(each);
    }

    std::vector<bucket> buckets_;
    std::deque<std::optional<entry>> entries_;
    std::vector<std::uint32_t> vacant_; ///< entries
};

} // namespace joinery::stream::detail::keyed
