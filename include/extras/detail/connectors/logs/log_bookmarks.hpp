// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_source.hpp"
#include "log_catalog.hpp"
#include "missing_logs.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <set>
#include <span>
#include <string>
#include <tuple>

namespace joinery::extras::detail {

/// A program that keeps bookmarks itself names no rules, and those of an earlier release hold
/// only under the rules that it had.
inline stream::job_rules rules_of(const stream::resume_point& point) {
    bool has_old = false;
    for (const auto& some : {point.read, point.replay})
        for (const stream::bookmark& each : some) {
            if (log_note::of(each).is_v0_5) return point.rules;
            has_old = has_old || (each.end != 0 && each.end != stream::resume_point::dropped);
        }
    return has_old ? (std::min)(point.rules, stream::job_rules::v0_4) : point.rules;
}

/// Puts each file at its latest bookmark.
inline void load_bookmarks(log_catalog& catalog, std::span<const stream::bookmark> read) {
    for (const stream::bookmark& each : read) {
        known_log& log = catalog.log(each.file);
        const log_note note = log_note::of(each);
        if (std::tie(note.offset, note.end) > std::tie(log.note.offset, log.note.end))
            log.note = note;
        log.position = log.note.end;
        if (note.gap) log.remember(*note.gap);
    }
}

/// Files with a common prefix are distinguished by their last bookmark in the replay.
inline void expect_replay(log_catalog& catalog, const std::deque<stream::bookmark>& replay) {
    std::set<std::uint64_t> dropped;
    for (const stream::bookmark& each : replay) {
        known_log& log = catalog.log(each.file);
        if (each.end == stream::resume_point::dropped) dropped.insert(log.id);
        if (dropped.contains(log.id)) continue;
        log.note = log_note::of(each);
        if (log.note.gap) log.remember(*log.note.gap);
    }
    find_closed_logs(catalog);
    catalog.match_again();
}

/// Gives the first record that ends behind a gap a bookmark of its own, which stores the gap.
/// Returns the warning. `hole`: the zeros before the file's text.
inline std::string mark_gap(stream::bookmark& read, known_log& log, const zero_gap& gap,
                            std::uint64_t hole) {
    const std::uint64_t bits = log_note::can_store(gap, read.end) ? log.remember(gap) : 0;
    if (bits == 0) return "further zero bytes are passed over";
    log_note note = log_note::of(read);
    note.gap = gap;
    read = {log.id | bits, read.end, note.words()};
    return std::to_string(gap.end - gap.begin) + " zero bytes at byte " +
           std::to_string(hole + gap.begin) + " are passed over, as is any text that replaces them";
}

} // namespace joinery::extras::detail
