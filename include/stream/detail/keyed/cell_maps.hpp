// SPDX-License-Identifier: Apache-2.0
#pragma once

// The two maps in which an open_table keeps its cells. In both, a cell stays in its place until it
// is erased. add() takes only a key that is absent, and erase() only one that is present.

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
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

/// A key that needs no allocation up to 28 bytes, while a std::string needs one from 16 on.
class inline_key {
public:
    explicit inline_key(std::string_view key) : size_(static_cast<std::uint32_t>(key.size())) {
        if (key.size() > short_.size()) long_ = std::make_unique<char[]>(key.size());
        key.copy(long_ ? long_.get() : short_.data(), key.size());
    }

    std::string_view view() const { return {long_ ? long_.get() : short_.data(), size_}; }

private:
    std::unique_ptr<char[]> long_;
    std::uint32_t size_;
    std::array<char, 28> short_{};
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
        return found.is_used() ? &entry_at(found.entry)->cell : nullptr;
    }
    void for_each(auto visit) const {
        for (std::uint32_t index = 0; index < entry_count_; ++index)
            if (const std::optional<entry>& each = entry_at(index))
                visit(each->key.view(), each->cell);
    }

    Cell& add(const std::string& key, Cell cell) {
        if (2 * size() >= buckets_.size()) grow();
        if (vacant_.empty()) {
            if (entry_count_ % chunk_size == 0) chunks_.push_back(std::make_unique<chunk>());
            vacant_.push_back(entry_count_++);
        }
        entry& made = entry_at(vacant_.back()).emplace(key, std::move(cell));
        insert({hash_of(key), vacant_.back()});
        vacant_.pop_back();
        return made.cell;
    }
    void erase(const std::string& key) {
        std::size_t at = place_of(key);
        vacant_.push_back(buckets_[at].entry);
        entry_at(vacant_.back()).reset();
        buckets_[at] = {};
        // The gap must not end the search for those behind it.
        for (at = next(at); buckets_[at].is_used(); at = next(at))
            insert(std::exchange(buckets_[at], {}));
    }
    /// It frees the cells, and keeps the buckets for as many as it has had.
    void clear() {
        const std::size_t count = std::exchange(entry_count_, 0);
        buckets_ = std::vector<bucket>(count == 0 ? 0 : std::bit_ceil(2 * count));
        chunks_.clear();
        vacant_.clear();
    }

private:
    struct entry {
        entry(std::string_view name, Cell&& content) : key(name), cell(std::move(content)) {}

        inline_key key;
        Cell cell;
    };
    /// Each group of a table has its own chunks, so they stay within about two kilobytes.
    static constexpr std::size_t chunk_size = std::bit_floor(2048 / sizeof(entry) + 1);
    using chunk = std::array<std::optional<entry>, chunk_size>;
    struct bucket {
        std::uint32_t hash = 0;
        std::uint32_t entry = UINT32_MAX;

        bool is_used() const { return entry != UINT32_MAX; }
    };

    static std::uint32_t hash_of(std::string_view key) {
        return static_cast<std::uint32_t>(std::hash<std::string_view>()(key));
    }
    std::size_t size() const { return entry_count_ - vacant_.size(); }
    std::optional<entry>& entry_at(std::uint32_t index) const {
        return (*chunks_[index / chunk_size])[index % chunk_size];
    }
    std::size_t home_of(std::uint32_t hash) const { return hash & (buckets_.size() - 1); }
    std::size_t next(std::size_t at) const { return (at + 1) & (buckets_.size() - 1); }

    /// The key's bucket, or an unused one.
    std::size_t place_of(std::string_view key) const {
        const std::uint32_t hash = hash_of(key);
        std::size_t at = home_of(hash);
        for (; buckets_[at].is_used(); at = next(at))
            if (buckets_[at].hash == hash && entry_at(buckets_[at].entry)->key.view() == key) break;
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
    std::vector<std::unique_ptr<chunk>> chunks_;
    std::uint32_t entry_count_ = 0;     ///< with the vacant ones
    std::vector<std::uint32_t> vacant_; ///< entries
};

} // namespace joinery::stream::detail::keyed
