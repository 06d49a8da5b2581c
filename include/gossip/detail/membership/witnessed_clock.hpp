// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../peer.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace joinery::gossip::detail {

/// A clock that leaves pauses out, so that no timer runs out while the process stands still.
///
/// State      the time told last, the time lived through, and the time missed.
/// Invariant  time told never makes this one go back. A gap that ends later than what was due and
///            the patience after it is a stall, and counts as no time. One that follows another at
///            once counts as the patience: that is a slow loop, whose timers must still run out.
class witnessed_clock {
public:
    /// Whether this is a stall. `due` is when, in this clock, something had to be done.
    bool advance(time_point told, time_point due, duration patience) {
        told = std::clamp(told, -latest.time_since_epoch() + time_point{}, latest);
        if (!std::exchange(started_, true)) told_ = told;
        if (told <= told_) { // a clock set back starts from there
            if (told_ - told > patience) told_ = told;
            return false;
        }
        const duration gap = told - std::exchange(told_, told);
        // Before the first tick and without anything due, no time is too long.
        const bool waits = due != (time_point::min)() && due != (time_point::max)();
        const duration idle = !waits ? gap : due <= now_ ? duration{0} : due - now_;
        const bool stalls = gap > idle && gap - idle > patience;
        if (now_ - stalled_ >= patience) in_row_ = 0;
        const duration lived = !stalls ? gap : in_row_ == 0 ? duration{0} : idle + patience;
        now_ = (std::min)(now_ + lived, latest);
        missed_ = (std::min)(missed_ + (gap - lived), latest.time_since_epoch());
        if (!stalls) return false;
        stalled_ = now_;
        ++in_row_;
        return true;
    }

    std::uint64_t stalls_in_row() const { return in_row_; }
    duration missed() const { return missed_; }
    bool started() const { return started_; }
    time_point now() const { return now_; }
    time_point told() const { return told_; }

    /// When the caller will have to look, in the time that it tells.
    time_point outside(time_point mine) const {
        if (!started_) return (time_point::min)();
        if (mine == (time_point::max)() || mine == (time_point::min)()) return mine;
        return told_ + (mine - now_);
    }

private:
    static constexpr auto latest = time_point(duration(std::int64_t{1} << 61U));

    bool started_ = false;
    time_point told_{};
    time_point now_ = time_point{} + std::chrono::hours(1);
    time_point stalled_{};
    duration missed_{0};
    std::uint64_t in_row_ = 0;
};

} // namespace joinery::gossip::detail
