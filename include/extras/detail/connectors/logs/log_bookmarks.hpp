// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_source.hpp"
#include "log_catalog.hpp"
#include "missing_logs.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <tuple>

namespace joinery::extras::detail {

/// A program that keeps bookmarks itself names no rules, and those of an earlier release hold
/// only under the rules that it had.
inline stream::job_rules rules_of(const stream::resume_point& point) {
    std::optional<stream::job_rules> newest;
    for (const auto& some : {point.read, point.replay})
        for (const stream::bookmark& each : some) {
            const stream::job_rules noted = log_note::of(each).rules;
            const bool is_position = each.end != 0 && each.end != stream::resume_point::dropped;
            if (is_position || noted >= stream::job_rules::v0_5)
                newest = (std::max)(newest.value_or(noted), noted);
        }
    return (std::min)(point.rules, newest.value_or(point.rules));
}

/// The `file` of the bookmark that holds a job's start. The id of a real file is at least 256.
inline constexpr std::uint64_t start_file = 1;

inline stream::bookmark bookmark_of(const rotated_files::start_time& start) {
    return {start_file, 0, {start.first, start.second, 0}};
}

/// A program that keeps bookmarks itself may have dropped the note.
inline std::optional<rotated_files::start_time> start_of(const stream::resume_point& point) {
    for (const auto& some : {point.read, point.replay})
        for (const stream::bookmark& each : some)
            if (each.file == start_file && each.note[0] != 0) return {{each.note[0], each.note[1]}};
    return std::nullopt;
}

/// Puts each file at its latest bookmark.
inline void load_bookmarks(log_catalog& catalog, std::span<const stream::bookmark> read) {
    for (const stream::bookmark& each : read) {
        if (each.file == start_file) continue;
        known_log& log = catalog.log(each.file);
        const log_note note = log_note::of(each);
        if (std::tie(note.offset, note.end) > std::tie(log.note.offset, log.note.end))
            log.note = note;
        log.position = log.note.end;
        if (note.gaps) log.remember(*note.gaps);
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
        if (log.note.gaps) log.remember(*log.note.gaps);
    }
    find_closed_logs(catalog);
    catalog.match_again();
}

/// Gives the first record that ends behind gaps a bookmark of its own, which stores them. Returns
/// the warning. `hole`: the zeros before the file's text.
inline std::string mark_gaps(stream::bookmark& read, known_log& log, record_gaps gaps,
                             std::uint64_t hole) {
    log_note note = log_note::of(read);
    if (!note.can_store_both(gaps)) gaps.earlier.reset();
    const std::uint64_t bits = note.can_store(gaps.last) ? log.remember(gaps) : 0;
    if (bits == 0) return "further zero bytes are passed over";
    note.gaps = gaps;
    read = {log.id | bits, read.end, note.words()};
    const auto describe = [&](const zero_gap& gap) {
        return std::to_string(gap.end - gap.begin) + " zero bytes at byte " +
               std::to_string(hole + gap.begin);
    };
    return (gaps.earlier ? describe(*gaps.earlier) + " and " : "") + describe(gaps.last) +
           " are passed over, as is any text that replaces them";
}

} // namespace joinery::extras::detail
