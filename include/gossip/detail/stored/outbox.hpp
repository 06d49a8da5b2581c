// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>

namespace joinery::gossip::detail {

/// What a server has last said about an update that it does not have as a whole.
enum class update_status : std::uint8_t {
    pending, ///< nothing yet
    refused,
    partial, ///< it has taken the fields that its program knows
};

/// The numbers of some local updates, both ends included.
struct update_range {
    std::uint64_t first = 0;
    std::uint64_t last = 0;

    bool covers(const update_range& other) const {
        return first <= other.first && other.last <= last;
    }
};

/// A local update that no server has accepted. An entry without a delta stands for old updates that
/// have been folded into the snapshot. Those cannot be undone, so they are never refused.
struct unsent_update {
    update_range numbers;
    std::size_t offset = 0; ///< of its delta in the record
    std::size_t size = 0;
    update_status status = update_status::pending;

    bool is_folded() const { return size == 0; }
    bool is_refused() const { return status == update_status::refused; }
};

/// The unsent updates of a stored_document.
///
/// Invariant  they ascend by their last number.
class document_outbox {
public:
    using updates = std::span<const unsent_update>;

    updates all() const { return {updates_.data(), updates_.size()}; }
    bool empty() const { return updates_.empty(); }
    /// Those whose last number is in the range.
    updates within(update_range range) const {
        const auto is_before = [&](const auto& each) { return each.numbers.last < range.first; };
        const auto is_within = [&](const auto& each) { return each.numbers.last <= range.last; };
        const auto* begin = std::partition_point(updates_.begin(), updates_.end(), is_before);
        return {begin, std::partition_point(begin, updates_.end(), is_within)};
    }
    bool has_refused() const {
        const auto is_refused = [](const unsent_update& each) { return each.is_refused(); };
        return std::any_of(updates_.begin(), updates_.end(), is_refused);
    }
    bool has_delta_of(std::uint64_t number) const {
        const updates found = within({number, number});
        return !found.empty() && !found.front().is_folded();
    }

    /// After this call, the next add() does not allocate.
    void reserve_one() {
        if (updates_.size() == updates_.capacity()) updates_.reserve(2 * updates_.size() + 1);
    }
    void add(const unsent_update& update) { updates_.push_back(update); }
    void remove(update_range range) {
        const updates found = within(range);
        if (found.empty()) return;
        unsent_update* const begin = &updates_[index_of(found.front())];
        unsent_update* const end = begin + found.size();
        const auto is_covered = [&](const auto& each) { return range.covers(each.numbers); };
        updates_.erase(std::remove_if(begin, end, is_covered), end);
    }
    void set_status(update_range range, update_status status) {
        for (const unsent_update& each : within(range))
            if (!each.is_folded()) updates_[index_of(each)].status = status;
    }

    document_outbox without_refused() const {
        document_outbox rest = *this;
        rest.updates_.erase_if([](const unsent_update& each) { return each.is_refused(); });
        return rest;
    }
    /// Keeps the deltas of refused updates, and those of the newest `max_bytes`. One entry takes
    /// the place of the others.
    document_outbox with_old_ones_folded(std::size_t max_bytes) const {
        const std::size_t old_count = count_before_newest(max_bytes);
        document_outbox result;
        update_range folded{UINT64_MAX, 0};
        for (const unsent_update& each : all().first(old_count)) {
            if (each.is_refused()) continue;
            folded.first = (std::min)(folded.first, each.numbers.first);
            folded.last = each.numbers.last;
        }
        for (const unsent_update& each : updates_) {
            if (each.numbers.last == folded.last)
                result.add({folded});
            else if (each.numbers.last > folded.last || each.is_refused())
                result.add(each);
        }
        return result;
    }

private:
    std::size_t index_of(const unsent_update& update) const {
        return static_cast<std::size_t>(&update - updates_.data());
    }
    std::size_t count_before_newest(std::size_t max_bytes) const {
        std::size_t count = updates_.size();
        for (std::size_t bytes = 0; count > 0 && bytes < max_bytes; --count)
            bytes += updates_[count - 1].size;
        return count;
    }

    containers::column<unsent_update> updates_;
};

} // namespace joinery::gossip::detail
