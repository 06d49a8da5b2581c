// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "time_zone.hpp"
#include "timestamp.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <stdexcept>

namespace joinery::stream {

/// The event-time windows of a live job. They are aligned to 1970-01-01, in UTC or in `zone`. A
/// record goes into one pane of the length `slide`, and a window joins size / slide panes.
struct window_options {
    using duration = std::chrono::milliseconds;

    duration size{0};  ///< 0: no windows, but running totals for each partition
    duration slide{0}; ///< 0: tumbling windows; else it divides `size`
    duration delay{0}; ///< how far records of one partition may be out of order
    duration idle{0};  ///< without records for so long, the clock moves the watermark; 0: never
    duration ahead = std::chrono::hours(1); ///< a record further past the clock is a dead letter
    std::uint32_t shards = 1;               ///< workers that share the keys of each window
    /// Of the windows, and of times without an offset; null: UTC. Zones must outlive the worker.
    const time_zone* zone = nullptr;
    const time_zone* input_zone = nullptr; ///< of times without an offset, if that is another

    static constexpr std::int64_t max_panes = 1440; ///< of a window
    static constexpr std::uint32_t max_shards = 1024;
    static constexpr duration max_duration = std::chrono::hours(24 * 365 * 100);

    bool has_windows() const { return size != duration(0); }
    const time_zone* zone_of_input() const { return input_zone != nullptr ? input_zone : zone; }
    bool has_zone() const { return zone_of_input() != nullptr; }

    /// Precondition of all functions on panes and windows: has_windows().
    duration pane() const { return slide == duration(0) ? size : slide; }
    /// The last boundary between panes that is not after `time`.
    timestamp floor(timestamp time) const { return boundary(time, duration(0)); }
    /// The end of the pane that contains `time`.
    timestamp pane_end(timestamp time) const { return boundary(time, pane()); }

    /// The start of the window with this end.
    timestamp window_start(timestamp end) const {
        return floor(end) == end ? boundary(end - duration(1), pane() - size) : end - size;
    }
    /// The end of the last window that has the pane with this end. A pane from earlier rules of the
    /// zone may end between two boundaries: it is a tumbling window of its own, and leaves the
    /// sliding ones as if it ended at the nearer boundary.
    timestamp last_window_end(timestamp end) const {
        if (size == pane()) return end;
        const timestamp below = floor(end), above = pane_end(end - duration(1));
        const timestamp nearer = end - below < above - end ? below : above;
        return (std::max)(above, boundary(nearer - duration(1), size));
    }
    /// A bound of last_window_end(end) - end that holds under any rules of the zone.
    duration reach() const {
        if (zone == nullptr || size == pane()) return size - pane();
        return size + (pane() <= short_pane ? pane() : std::chrono::hours(48));
    }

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

private:
    static constexpr duration short_pane = std::chrono::hours(1);

    duration within_pane(duration length) const {
        const duration rest = length % pane();
        return rest < duration(0) ? rest + pane() : rest;
    }
    // When the clock first shows at least `distance` past the start of the pane of `time`.
    timestamp boundary(timestamp time, duration distance) const {
        if (zone != nullptr) return local_boundary(time, distance);
        return time - within_pane(time.time_since_epoch()) + distance;
    }
    [[gnu::noinline]] timestamp local_boundary(timestamp time, duration distance) const {
        // A change by a whole number of short panes does not concern them: they keep their length.
        const auto shift = [&](duration by) { return pane() <= short_pane ? within_pane(by) : by; };
        // A clock that was set back counts as standing still, so that no pane begins twice.
        const time_zone::transition& last = zone->transition_until(time);
        const timestamp shown =
            (std::max)(time + shift(last.after), last.at - duration(1) + shift(last.before));
        const timestamp wanted = shown - within_pane(shown.time_since_epoch()) + distance;
        const time_zone::transition& next = zone->transition_near(wanted);
        if (wanted - shift(next.before) < next.at) return wanted - shift(next.before);
        return (std::max)(next.at, wanted - shift(next.after));
    }
};

} // namespace joinery::stream
