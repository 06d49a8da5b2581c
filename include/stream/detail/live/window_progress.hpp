// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../live_status.hpp"
#include "../../progress.hpp"
#include "../../window_options.hpp"

#include <algorithm>
#include <cstdint>

// Reads watermarks and emitted windows from the progress of a live job.
namespace joinery::stream::detail {

inline partition_report report_of(const progress& known, std::uint32_t p) {
    const auto* found = known.confirmed.find(p);
    return found != nullptr && found->value() ? *found->value() : partition_report{};
}
inline shard_key key_of(const progress& known, std::uint32_t shard) {
    const auto* found = known.shards.find(shard);
    return found != nullptr && found->value() ? *found->value() : shard_key{};
}

/// The time up to which all shards have emitted their windows.
inline timestamp emitted_by_all(const progress& known, const window_options& windows) {
    timestamp least = windows.has_windows() ? end_of_time : start_of_time;
    for (std::uint32_t s = 0; s < windows.shards && least != start_of_time; ++s)
        least = (std::min)(least, key_of(known, s).emitted);
    return least;
}

inline live_status status_of(const progress& known, const window_options& windows,
                             std::uint32_t partitions) {
    live_status made;
    made.has_windows = windows.has_windows();
    const timestamp emitted = emitted_by_all(known, windows);
    if (emitted != start_of_time) made.emitted = emitted;
    // The end of the last window that one partition has sealed and has rows for.
    timestamp awaited = start_of_time;
    timestamp least = end_of_time;
    for (std::uint32_t p = 0; p < partitions; ++p) {
        const partition_report report = report_of(known, p);
        auto& shown = made.partitions.emplace_back();
        shown.dead_letters = report.dead_letters;
        if (report.watermark != start_of_time) shown.watermark = report.watermark;
        least = (std::min)(least, report.watermark);
        if (made.has_windows && report.last_pane != start_of_time)
            awaited = (std::max)(awaited, (std::min)(windows.last_window_end(report.last_pane),
                                                     windows.floor(report.watermark)));
    }
    if (awaited <= emitted || awaited <= least) return made;
    for (auto& each : made.partitions)
        each.holds_window = each.watermark.value_or(start_of_time) < windows.pane_end(least);
    return made;
}

} // namespace joinery::stream::detail
