// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../checkpointer_events.hpp"
#include "record_sort.hpp"
#include "records.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

/// What the tables of a group have changed in one epoch: one record for each key.
struct change_list {
    std::string bytes;
    std::uint64_t added = 0, replaced = 0; ///< live bytes

    /// `former_size` is that of the key's record so far; 0 if it has none.
    void add(const record& change, std::size_t former_size) {
        append(bytes, change);
        added += change.is_tombstone() ? 0 : size_of(change);
        replaced += former_size;
    }
};

/// The same once it is sealed, until its epoch is committed.
class layer {
public:
    layer(const checkpoint_version& name, std::uint64_t live, std::string bytes)
        : version(name), live_bytes(live), bytes_(std::move(bytes)) {
        for (std::string_view rest = bytes_; const auto next = take_record(rest);)
            records_.push_back(*next);
    }
    layer(const layer&) = delete;
    layer& operator=(const layer&) = delete;

    const checkpoint_version version; ///< of the journal with this layer
    const std::uint64_t live_bytes;
    std::uint64_t journal_end = 0;

    std::size_t size() const { return bytes_.size(); }
    std::size_t memory() const { return bytes_.size() + records_.size() * sizeof(record); }
    /// By key. Sorting waits for the first use, so that the barrier does not wait for it.
    std::span<const record> records() const {
        if (!std::exchange(is_sorted_, true)) keep_latest(records_);
        return records_;
    }
    std::string_view bytes() const { return bytes_; }
    const record* find(std::string_view key) const {
        const std::span<const record> rest = from(key);
        return rest.empty() || rest.front().key != key ? nullptr : rest.data();
    }
    std::span<const record> from(std::string_view key) const {
        const std::span<const record> all = records();
        return {std::ranges::lower_bound(all, key, {}, &record::key), all.end()};
    }

private:
    std::string bytes_;
    mutable std::vector<record> records_;
    mutable bool is_sorted_ = false;
};

/// Walks through several layers by key. Of the records of a key it has the newest.
class layer_cursor {
public:
    layer_cursor(const std::deque<layer>& oldest_first, std::string_view from) {
        for (const layer& each : oldest_first) rests_.push_back(each.from(from));
        advance();
    }

    /// Null at the end.
    const record* current() const { return current_; }
    void advance() {
        const record* const passed = std::exchange(current_, nullptr);
        for (std::span<const record>& rest : rests_) {
            if (passed != nullptr && !rest.empty() && rest.front().key == passed->key)
                rest = rest.subspan(1);
            if (!rest.empty() && (current_ == nullptr || rest.front().key <= current_->key))
                current_ = rest.data();
        }
    }

private:
    std::vector<std::span<const record>> rests_;
    const record* current_ = nullptr;
};

} // namespace joinery::stream::detail::keyed
