// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../parse_time.hpp"
#include "../../time_options.hpp"
#include "../live/event_clock.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>

// The time in a record, as a job reads it. It depends only on what a replay has again: the job's
// zone and rules, the clock of the batch and the event_clock of the record's log.
namespace joinery::stream::detail {

/// `job` is null outside a live job, here and below.
inline time_context context_of(const event_clock* job) {
    if (job == nullptr) return {newest_rules};
    return {job->rules, job->rules >= job_rules::v0_5 ? job->windows.zone_of_input() : nullptr};
}

/// Returns why the text is no time, or null.
[[gnu::noinline]] inline const char* read_job_time(std::string_view text, time_format format,
                                                   const event_clock* job, written_time& found) {
    return read_time(text, format, found, context_of(job));
}

/// The same by a pattern.
inline const char* read_by_pattern(std::string_view text, time_options how, const event_clock* job,
                                   written_time& found) {
    if (!how.written_by && job != nullptr) how.written_by = job->clock;
    calendar_reader reader(without_spaces(text), {}, context_of(job));
    return reader.read(how.pattern, how.written_by, found);
}

/// Moves a local time to UTC. Returns why it cannot, or null.
inline const char* resolve_local(timestamp& time, ambiguous_time rule, event_clock& job) {
    constexpr std::chrono::minutes slack{5}; // for stragglers, and for clocks that differ
    const auto [at, before, after] = job.windows.zone_of_input()->transition_near(time);
    const timestamp earlier = time - (std::max)(before, after);
    const timestamp later = time - (std::min)(before, after);
    if (later < at || earlier >= at) {
        time -= later < at ? before : after;
        return nullptr;
    }
    const bool is_missing = before < after;
    if (rule == ambiguous_time::reject)
        return is_missing ? "does not exist in the job's zone" : "occurs twice in the job's zone";
    bool is_later = rule == ambiguous_time::later;
    if (rule == ambiguous_time::by_watermark) {
        // Unordered input has no watermark.
        const bool has_passed = job.ceiling == start_of_time
                                    ? std::chrono::abs(later - job.previous) < (later - earlier) / 2
                                    : earlier + slack < job.watermark;
        is_later = is_missing || (has_passed && later <= job.clock + slack);
        job.warning = is_missing ? "a local time does not exist, and is moved forward as the "
                                   "clocks were: check the zone, or set time_options::ambiguous"
                                 : "a local time occurs twice, and the records before it decide "
                                   "which is meant: log the offset, or set time_options::ambiguous"
                                   ", or `in_order` for `complete` logs that are sorted";
    }
    time = is_later ? later : earlier;
    return nullptr;
}

/// Returns why a number is not taken for Unix time, or null.
inline const char* refuse_short_date(std::string_view text, event_clock* job) {
    if (!is_short_date(text)) return nullptr;
    if (job == nullptr || job->rules != job_rules::v0_3) return date_or_unix_time;
    job->warning = "a time like 260403140509 is read as Unix time, as release 0.3 did; if it is a "
                   "date, pass {.pattern = \"%y%m%d%H%M%S\"} and raise job_version";
    return nullptr;
}

} // namespace joinery::stream::detail
