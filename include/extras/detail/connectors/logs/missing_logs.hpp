// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "log_catalog.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// Tells from the bookmarks which files were no longer written to: all but the last of each log.
inline void find_closed_logs(log_catalog& catalog) {
    std::map<std::uint64_t, std::uint64_t> last_offset;
    for (const auto& [id, log] : catalog.logs()) {
        std::uint64_t& last = last_offset[log.note.series];
        if (!log.note.is_rotated) last = (std::max)(last, log.note.offset);
    }
    for (auto& [id, log] : catalog.logs())
        log.is_closed = catalog.pattern().is_drop_folder() || log.note.is_rotated ||
                        log.note.offset < last_offset[log.note.series];
}

/// Whether records may have been appended to a missing file since it was last read.
inline bool may_have_grown(const log_catalog& catalog, const known_log& log, log_time now) {
    constexpr std::chrono::seconds longest_gap{10};
    if (log.is_closed || log.position == 0) return false;
    if (log.seen_at) return now - *log.seen_at > longest_gap;
    // A bookmark without a note does not say which file was the last.
    return log.note.digest != 0 ||
           std::ranges::none_of(catalog.order(), [](auto* each) { return each->position > 0; });
}

/// Warns of a file that is gone unless it was processed, and notes the loss in it.
inline void report_missing(log_catalog& catalog, known_log& log, bool is_complete, log_time now) {
    const bool is_unread = log.seen_at ? log.owed_until > log.position : log.note.has_more;
    if (!is_unread && (is_complete || !may_have_grown(catalog, log, now))) return;
    const auto series = std::ranges::find_if(catalog.series(), [&](const auto& each) {
        return log_note::short_series(each.first) == log.note.series;
    });
    const bool goes_on = series != catalog.series().end();
    std::string text = log.path;
    if (text.empty())
        text = "a file of " +
               (goes_on ? series->second.front()->name.series() : catalog.pattern().text());
    text += is_unread
                ? " has vanished before it was read to its end"
                : " has vanished while the job was not reading; if it had grown beyond byte " +
                      std::to_string(log.position) + ", those records are lost";
    catalog.warnings().add(text);
    if (catalog.compares() && (is_unread || goes_on)) log.loss = text;
    // Otherwise it goes with the bookmark, so that a restart does not report it again.
    if (is_complete || log.position == 0) catalog.warnings().confirm_loss(log);
}

/// Reports the files that have newly gone missing, but for the one that is `open`.
inline void review_missing_logs(log_catalog& catalog, const known_log* open, bool is_complete,
                                log_time now) {
    for (auto& [id, log] : catalog.logs()) {
        if (&log == open)
            log.seen_at = now;
        else if (log.copies.empty() && !std::exchange(log.is_missed, true))
            report_missing(catalog, log, is_complete, now);
    }
    std::erase_if(catalog.logs(), [](const auto& each) {
        return each.second.is_missed && each.second.position == 0;
    });
}

} // namespace joinery::extras::detail
