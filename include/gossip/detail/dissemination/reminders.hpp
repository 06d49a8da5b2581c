// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "relay.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

/// Decides when to repeat the adverts of origins that have stopped writing. The loss of an origin's
/// last item leaves no gap, and in a busy cluster roots differ anyway, so nothing else shows it.
///
/// State      how busy the last intervals were; the intervals until the next reminder.
/// Invariant  while this member is busy, a reminder names every quiet origin, and the next one
///            follows within `longest_period`.
/// Cost       O(origins) a reminder. None is sent at rest, where a ping shows any difference.
class reminders {
public:
    /// The ranges to advertise in this interval, if any.
    std::vector<item_range> begin_interval(const relay& held, bool is_at_rest) {
        busy_ = std::clamp(busy_ + (is_at_rest ? -1 : 1), 0, max_busy);
        if (wait_ != 0) --wait_;
        if (wait_ != 0 || 2 * busy_ < max_busy) return {};
        std::vector<item_range> ranges = held.quiet_for(least_silence, longest_silence);
        wait_ = std::clamp(ranges.size() / ranges_an_interval, least_period, longest_period);
        return ranges;
    }

private:
    static constexpr std::size_t ranges_an_interval = 8;
    // In intervals
    static constexpr int max_busy = 8;
    static constexpr std::size_t least_period = 2, longest_period = 8;
    static constexpr std::uint64_t least_silence = 6; ///< until then the item may be in flight
    /// In a longer outage a member is declared dead, and is repaired on its return.
    static constexpr std::uint64_t longest_silence = 600;

    int busy_ = 0;
    std::size_t wait_ = 0;
};

} // namespace joinery::gossip::detail
