// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "timestamp.hpp"

#include <chrono>
#include <cstdint>
#include <stdexcept>

namespace joinery::stream {

/// The event-time windows of a live job. They are aligned to 1970-01-01 in UTC. A record goes into
/// one pane of the length `slide`, and a window joins size / slide panes.
struct window_options {
    using duration = std::chrono::milliseconds;

    duration size{0};  ///< 0: no windows, but running totals for each partition
    duration slide{0}; ///< 0: tumbling windows; else it divides `size`
    duration delay{0}; ///< how far records of one partition may be out of order
    duration idle{0};  ///< without records for so long, the clock moves the watermark; 0: never
    duration ahead = std::chrono::hours(1); ///< a record further past the clock is a dead letter
    std::uint32_t shards = 1;               ///< workers that share the keys of each window

    static constexpr std::int64_t max_panes = 1440; ///< of a window
    static constexpr std::uint32_t max_shards = 1024;
    static constexpr duration max_duration = std::chrono::hours(24 * 365 * 100);

    bool has_windows() const { return size != duration(0); }
    /// Precondition of these three: has_windows().
    duration pane() const { return slide == duration(0) ? size : slide; }
    /// The last boundary between panes that is not after `time`.
    timestamp floor(timestamp time) const {
        const duration rest = time.time_since_epoch() % pane();
        return time - (rest < duration(0) ? rest + pane() : rest);
    }
    /// The end of the pane that contains `time`.
    timestamp pane_end(timestamp time) const { return floor(time) + pane(); }

    /// Throws std::invalid_argument with the option that is wrong.
    const window_options& checked() const {
        for (const duration each : {size, slide, delay, idle, ahead})
            if (each < duration(0) || each > max_duration)
                throw std::invalid_argument("window options lie between 0 and 100 years");
        if (slide != duration(0) && (size < slide || size % slide != duration(0)))
            throw std::invalid_argument("the size of a window must be a multiple of its slide");
        if (has_windows() && size / pane() > max_panes)
            throw std::invalid_argument("the size of a window is at most 1,440 times its slide");
        if (shards == 0 || shards > max_shards)
            throw std::invalid_argument("windows have 1 to 1,024 shards");
        return *this;
    }
};

} // namespace joinery::stream
