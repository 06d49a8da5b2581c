// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "context.hpp"
#include "messages.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>

namespace joinery::stream::detail::checkpointing {

enum class store_match : std::uint8_t {
    other,    ///< the worker cannot have read this store
    ahead,    ///< it has a newer head, of this store or another
    unproven, ///< it has a head that a recent clone would have too
    same
};

/// The heads that this worker has seen lately. They tell whether another worker uses the same
/// store, which a job's id cannot: a clone has that too.
///
/// Invariant  sequences rise. No worker on the same linearizable store is judged `other`.
class head_history {
public:
    void add(std::uint64_t sequence, std::uint64_t hash, time_point now) {
        while (!entries_.empty() && entries_.back().sequence >= sequence) entries_.pop_back();
        if (entries_.size() == max_entries) entries_.pop_front();
        entries_.push_back({sequence, hash, now});
    }

    /// The worker has given this view at some time after `asked`.
    store_match judge(const store_view& view, time_point asked) const {
        auto entry = std::ranges::lower_bound(entries_, view.sequence, {}, &seen_head::sequence);
        if (entry == entries_.end())
            return view.sequence == 0 ? store_match::unproven : store_match::ahead;
        const bool is_known = entry->sequence == view.sequence;
        if (is_known && entry->hash != view.hash) return store_match::other;
        if (is_known) ++entry;

        // A read returns each write that was complete before it began. Clocks may differ in rate.
        const std::chrono::milliseconds age((std::min)(view.age_ms, max_wait_ms));
        if (entry != entries_.end() && entry->time + 2 * age + tolerance < asked)
            return store_match::other;
        return is_known && view.has_seen_change ? store_match::same : store_match::unproven;
    }

private:
    static constexpr std::size_t max_entries = 4096;
    static constexpr auto tolerance = std::chrono::milliseconds(100);

    struct seen_head {
        std::uint64_t sequence, hash;
        time_point time;
    };
    std::deque<seen_head> entries_;
};

} // namespace joinery::stream::detail::checkpointing
