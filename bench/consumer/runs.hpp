// SPDX-License-Identifier: Apache-2.0
#pragma once

// One run of one side. Each ends with a comparison of all its rows, and prints its figures.

#include "job.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <vector>

namespace joinery::bench::consumers {

/// What a JVM handles before anything is measured.
inline constexpr std::uint64_t warm_up_records = 2'500'000;

struct backlog_result {
    double rate = 0;     ///< records a second
    double cpu_rate = 0; ///< records a CPU second of workers and broker
    double peak_bytes = 0;
};

/// The window begins after `skipped` records. It ends before either worker runs out of them.
inline backlog_result read_backlog(broker& server, side which, const input& records,
                                   std::uint64_t skipped, int heap_megabytes) {
    job run(server, which, records, {heap_megabytes});
    struct sample {
        double handled, time, workers, broker;
    };
    const auto sample_at = [&](std::uint64_t count) {
        return sample{static_cast<double>(run.await_handled(count)), now(), run.cpu_seconds(),
                      server.cpu_seconds()};
    };
    const sample from = sample_at(skipped), to = sample_at(records.size() / 20 * 19);
    run.await_rows();

    const double count = to.handled - from.handled, seconds = to.time - from.time;
    const double workers = to.workers - from.workers, in_broker = to.broker - from.broker;
    const backlog_result result{count / seconds, count / (workers + in_broker), run.peak_bytes()};
    std::printf("  %s: %.1f M records in %.1f s; CPU: workers %.1f s, broker %.1f s; "
                "%.0f k records a CPU second; %.0f MB\n",
                name_of(which), count / 1e6, seconds, workers, in_broker, result.cpu_rate / 1e3,
                result.peak_bytes / 1e6);
    return result;
}

/// Returns the p99 of the seconds from when a record is due until its row is visible.
inline double measure_delay(broker& server, side which, const workload& load, double rate,
                            int heap_megabytes) {
    constexpr double settling_seconds = 5, measured_seconds = 20;
    input records(server, load);
    records.append(warm_up_records);
    job run(server, which, records, {heap_megabytes});
    run.await_handled(0);
    run.await_rows();
    const double began = now();
    records.append_at(rate, began,
                      [&] { return now() >= began + settling_seconds + measured_seconds; });
    run.await_rows();

    std::vector<double> delays;
    run.rows().for_each([&](std::uint64_t serial, double seen) {
        const double due = (static_cast<double>(serial) - warm_up_records) / rate;
        if (due >= settling_seconds) delays.push_back(seen - began - due);
    });
    std::ranges::sort(delays);
    const double p99 = delays.at(delays.size() * 99 / 100);
    std::printf("  %s: at %.0f k records a second, median %.2f s, p99 %.2f s\n", name_of(which),
                rate / 1e3, delays.at(delays.size() / 2), p99);
    return p99;
}

/// Returns the seconds from a kill until each partition has shown the row of a later record.
inline double measure_recovery(broker& server, side which, const workload& load, std::size_t victim,
                               int heap_megabytes) {
    constexpr double rate = 10'000, settling_seconds = 3.5, patience = 120;
    input records(server, load);
    job run(server, which, records, {heap_megabytes, true});
    run.await_handled(0);
    records.append(warm_up_records);
    run.await_rows();

    const double began = now();
    records.append_at(rate, began, [&] { return now() >= began + settling_seconds; });
    run.await_handled(0);
    const std::uint64_t next = records.size();
    const double killed = now();
    run.kill(victim);
    records.append_at(rate, killed,
                      [&] { return run.rows().time_past(next) || now() > killed + patience; });
    const std::optional<double> recovered = run.rows().time_past(next);
    require(recovered.has_value(), "no output follows a kill");
    run.await_rows();
    std::printf("  %s: %.2f s after a kill of worker %zu\n", name_of(which), *recovered - killed,
                victim);
    return *recovered - killed;
}

} // namespace joinery::bench::consumers
