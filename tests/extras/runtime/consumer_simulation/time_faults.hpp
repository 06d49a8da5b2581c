// SPDX-License-Identifier: Apache-2.0
#pragma once

// Lasting faults of producers and their clocks. The oracles fail for any ordered record that is
// late, or is refused its window.

#include "lasting_faults.hpp"

namespace consumer_simulation {

/// Each window that has ended this long ago, in event time, has come.
inline void expect_windows(schedule& w, millis lag) {
    const std::optional<std::int64_t> end = w.commits.aggregates().next_window_end();
    expect(!end || millis(*end) > w.writers.time_now() - lag, "the windows have stopped");
}

/// All producers stop. They then send what they have kept back, one after the other.
inline void upstream_outage(schedule& w) {
    constexpr millis idle = 4s;
    w.writers.stop_transactions();
    if (w.around.first_partitions == 1) w.writers.silent.clear();
    w.deploy(with_idle(w.around.timing, idle));
    w.run_for(w.between(1s, 3 * idle));
    for (const input_id& input : w.around.inputs()) w.writers.backlogs[input];
    w.run_for(w.between(idle, 10 * idle));
    expect(!w.shows("windows_waiting", ""), "quiet inputs raise an alarm");
    expect(are_windows_on_time(w, w.writers, w.output_bound() + 1s), "a window is late");
    if (w.one_in(2)) w.restart(w.running()[0]);
    w.run_for(w.between(0ms, idle));
    for (const input_id& input : w.around.inputs())
        w.after(w.between(0ms, idle - 1s), [&w, input] { w.writers.resume(input); });
    w.run_for(12 * idle);
    expect_windows(w, 6 * idle);
    w.finish();
}

inline void stuck_clock(schedule& w) {
    if (w.around.first_partitions == 1) return w.finish();
    const input_id input(clicks, any_group(w));
    w.writers.silent.clear();
    w.writers.stuck_clocks[input] = w.writers.time_now();
    // A worker names only the first of the inputs that hold up the windows.
    const std::string words = w.may_hold_up_windows() ? "" : w.around.name_of(input) + ", whose";
    w.run_for(std::chrono::ceil<millis>(stream::detail::epoch_timeout_of(w.options)) + 15s);
    expect_problem(w, "windows_waiting", words, {});
    w.finish();
}

/// Up to three clicks in a row are half an hour ahead. If they are still behind the clock, only a
/// click that follows soon can tell.
inline void outlier(schedule& w) {
    w.deploy(with_idle(w.around.timing, 2s));
    w.await_recovery();
    const input_id input(clicks, any_group(w));
    w.writers.silent.erase(input);
    w.writers.write(input);
    w.run_for(w.between(0ms, 1s));
    w.around.outlier_time = (w.writers.time_now() + 30min).count();
    for (std::size_t count = 1 + w.below(3); count > 0; --count) {
        w.writers.write(input);
        w.around.log_of(input).entries.back().time = *w.around.outlier_time;
    }
    if (w.writers.age != 0ms) {
        w.run_for(w.between(0ms, 300ms));
        w.writers.write(input);
    }
    w.run_for(w.between(0ms, 1s));
    w.restart(w.running()[w.below(3)]);
    w.run_for(10s);
    w.finish();
}

/// Each generation is shorter than `idle`.
inline void rescales_beside_idle_input(schedule& w) {
    constexpr millis idle = 10s;
    const bool follows_clock = w.writers.age == 0ms && w.one_in(2);
    if (!follows_clock && w.around.first_partitions == 1) return w.finish();
    w.writers.stop_transactions();
    w.writers.silent = {{clicks, 0}};
    w.deploy(with_idle(w.around.timing, idle, follows_clock));
    for (int left = 15; left > 0; --left) {
        w.run_for(6s);
        w.replace(w.running()[0]);
    }
    expect_windows(w, 7 * idle);
    w.finish();
}

/// The members go on after a rescale, although another job has a transaction open.
inline void open_rates(schedule& w) {
    partition_log& log = w.around.rates.partitions[w.below(rate_partitions)];
    const std::uint64_t first = log.open_from.emplace(log.end());
    w.run_for(2s);
    const std::size_t node = w.running()[w.below(3)];
    w.one_in(2) ? w.stop(node) : w.kill(node);
    const millis bound = recovery_bound(w) + w.output_bound();
    w.expect_progress(bound + 5s, bound);
    log.open_from.reset();
    for (std::uint64_t offset = first; offset < log.end(); ++offset)
        log.entries[offset].written = w.now();
    w.finish();
}

} // namespace consumer_simulation
