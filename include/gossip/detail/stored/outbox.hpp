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
    friend bool operator==(const update_range&, const update_range&) = default;
};

/// A local update that no server has accepted. An entry without a delta stands for old updates that
/// have been folded into the snapshot.
struct unsent_update {
    update_range numbers;
    std::size_t offset = 0; ///< of its delta in the record
    std::size_t size = 0;
    update_status status = update_status::pending;

    bool is_folded() const { return size == 0; }
    bool is_refused() const { return status == update_status::refused; }
    /// Whether it can be undone. The *base* is the state without all such updates.
    bool is_apart() const { return !is_folded() && status != update_status::partial; }
    /// Whether it holds the leftovers that a server has refused. It has two numbers then, and
    /// counts as older than all other updates.
    bool is_remainder() const { return !is_folded() && numbers.first < numbers.last; }
    /// If not, it is delivered with the leftovers.
    bool is_pushed() const { return is_apart() && !is_remainder(); }
};

/// The unsent updates of a stored_document.
///
/// Invariant  they ascend by their last number.
class document_outbox {
public:
    using updates = std::span<const unsent_update>;
    using property = bool (unsent_update::*)() const;

    updates all() const { return {updates_.data(), updates_.size()}; }
    bool empty() const { return updates_.empty(); }
    /// Those whose last number is in the range.
    updates within(update_range range) const {
        const auto is_before = [&](const auto& each) { return each.numbers.last < range.first; };
        const auto is_within = [&](const auto& each) { return each.numbers.last <= range.last; };
        const auto* begin = std::partition_point(updates_.begin(), updates_.end(), is_before);
        return {begin, std::partition_point(begin, updates_.end(), is_within)};
    }
    /// The first that has a property; null if none has.
    const unsent_update* first(property holds) const {
        for (const unsent_update& each : updates_)
            if ((each.*holds)()) return &each;
        return nullptr;
    }
    bool has(property holds) const { return first(holds) != nullptr; }
    /// The one with this last number, if it has its delta; else null.
    const unsent_update* find(std::uint64_t number) const {
        const updates found = within({number, number});
        return found.empty() || found.front().is_folded() ? nullptr : &found.front();
    }
    /// Whether any is older than the pushed update with this number.
    bool has_older_than(std::uint64_t number) const {
        if (!empty() && updates_.front().numbers.last < number) return true;
        return has(&unsent_update::is_remainder);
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

    document_outbox only(property holds) const { return filtered(holds, true); }
    document_outbox without(property holds) const { return filtered(holds, false); }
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
    document_outbox filtered(property holds, bool wanted) const {
        document_outbox rest;
        for (const unsent_update& each : updates_)
            if ((each.*holds)() == wanted) rest.add(each);
        return rest;
    }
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
