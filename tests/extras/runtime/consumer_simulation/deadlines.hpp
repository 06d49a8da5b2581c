// SPDX-License-Identifier: Apache-2.0
#pragma once

// Whether windows, timers by the clock and answers come in time. The topics alone tell when a
// window can close, so no watermark of the consumer is trusted.

#include "producers.hpp"
#include "world.hpp"

#include <algorithm>
#include <cstdint>

namespace consumer_simulation {

/// The time of the run from which this stream lets a window with this end close, or `forever`.
inline millis closing_time(world& w, const producers& writers, input_id input, std::int64_t end) {
    const extras::consumer_options& timing = w.around.timing;
    const bool has_transactions = input.first == profiles && writers.transaction_time != 0ms;
    millis time = forever;
    // A record that is written two delays after the end passes it, however early its time is.
    if (timing.idle != 0ms && timing.idle_follows_clock && !has_transactions)
        time = millis(end) - start_of_run + 2 * timing.delay + timing.idle;

    const partition_log& log = w.around.log_of(input);
    for (std::uint64_t offset = 0; offset < log.stable_end(); ++offset) {
        const log_entry& entry = log.entries[offset];
        if (!entry.is_record || w.sink.is_lost(input, offset)) continue;
        if (entry.time - timing.delay.count() >= end) return std::min(time, entry.committed);
    }
    return time;
}

/// Whether no stream has an open transaction, and none has been written to for this long.
inline bool are_streams_quiet(world& w, millis length) {
    return std::ranges::all_of(w.around.inputs(), [&](const input_id& input) {
        const partition_log& log = w.around.log_of(input);
        if (w.around.is_table(input.first) || log.entries.empty()) return true;
        return !log.open_from && log.entries.back().written + length < w.now();
    });
}

/// A window is committed within the bound once all streams have passed it. If only some have, then
/// /status says so after one timeout more, unless idle inputs have nothing to follow.
inline bool are_windows_on_time(world& w, const producers& writers, millis bound) {
    const std::optional<std::int64_t> end = w.commits.aggregates().next_window_end();
    if (!end) return true;
    millis first = forever, last{0};
    for (const input_id& input : w.around.inputs()) {
        if (w.around.is_table(input.first)) continue;
        const millis time = closing_time(w, writers, input, *end);
        first = std::min(first, time);
        last = std::max(last, time);
    }
    if (last != forever) {
        // A small budget lets windows through one by one.
        if (w.around.summary_bytes) last = std::max(last, w.commits.aggregates().last_window_at());
        return w.now() <= last + bound;
    }
    millis timeout = std::chrono::ceil<millis>(stream::detail::epoch_timeout_of(w.options));
    if (w.around.timing.idle != 0ms && !w.around.timing.idle_follows_clock) {
        if (are_streams_quiet(w, w.around.timing.idle)) return true;
        timeout += 4 * w.around.timing.idle;
    }
    const millis last_restore = w.commits.generation_starts.rbegin()->second;
    if (w.now() <= std::max(first, last_restore) + timeout + bound) return true;
    const bool is_explained = w.shows("windows_waiting", "");
    if (is_explained) ++w.seen["windows wait, and /status says why"];
    return is_explained;
}

/// These go on even in a key group that waits for an input.
inline bool are_clocks_and_answers_on_time(world& w, millis bound) {
    const millis due = w.now() - bound;
    for (std::uint32_t group = 0; group < w.around.topics[profiles].partitions.size(); ++group) {
        const std::optional<std::int64_t> next = w.commits.aggregates().next_by_clock(group);
        if (!next || millis(*next) < start_of_run + due) return false;
        const call* const row = w.sink.next_row(group);
        if (row != nullptr && millis(row->clock) < start_of_run + due) return false;
        if (w.commits.last_answer[group] < due) return false;
    }
    return w.commits.last_total >= due;
}

} // namespace consumer_simulation
