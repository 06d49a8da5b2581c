// SPDX-License-Identifier: Apache-2.0
#pragma once

// One turn of one side. Each prints its figures.

#include "job.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <optional>
#include <string>
#include <unistd.h>
#include <vector>

namespace joinery::bench::consumers {

/// Counters that only rise, or their differences. All but the first are seconds.
struct usage {
    double records = 0, time = 0;
    double workers = 0, broker = 0;     ///< CPU time
    double compiler = 0, collector = 0; ///< parts of the workers' time
    double idle = 0;                    ///< of all cores

    usage operator-(const usage& before) const {
        return {records - before.records, time - before.time,         workers - before.workers,
                broker - before.broker,   compiler - before.compiler, collector - before.collector,
                idle - before.idle};
    }
    /// A job that runs for days compiles nothing.
    double cpu_rate() const { return records / (workers - compiler + broker); }
};

inline double idle_seconds() {
    std::ifstream file("/proc/stat");
    std::string ticks;
    for (int field = 0; field < 5; ++field) file >> ticks;
    return std::stod(ticks) / static_cast<double>(::sysconf(_SC_CLK_TCK));
}

inline usage usage_at(std::uint64_t records, const broker& server, const job& run) {
    return {static_cast<double>(records),
            now(),
            run.workers().cpu_seconds(),
            server.cpu_seconds(),
            run.workers().thread_seconds(jvm_compiler),
            run.workers().thread_seconds(jvm_collector),
            idle_seconds()};
}

inline void print(side which, const usage& used) {
    std::printf("  %s: %.2f M records in %.1f s; CPU: workers %.2f s (compiler %.2f, collector "
                "%.2f), broker %.2f s, idle %.1f s\n",
                which.name(), used.records / 1e6, used.time, used.workers, used.compiler,
                used.collector, used.broker, used.idle);
    std::fflush(stdout);
}

/// The window begins after `skipped` records. It ends before either worker runs out of them.
inline usage read_backlog(broker& server, side which, const input& records, std::uint64_t skipped) {
    job run(server, which, records);
    const usage before = usage_at(run.await_handled(skipped), server, run);
    const usage used = usage_at(run.await_handled(records.size() / 10 * 9), server, run) - before;
    run.finish();
    print(which, used);
    return used;
}

inline constexpr double settling_seconds = 3, measured_seconds = 15;

/// Appends at that rate. Returns the difference of sample() over the measured seconds.
inline usage feed(input& records, double rate, double began, auto sample) {
    std::optional<usage> before;
    records.append_at(rate, began, [&] {
        if (!before && now() >= began + settling_seconds) before = sample();
        return now() >= began + settling_seconds + measured_seconds;
    });
    return sample() - before.value();
}

/// The broker's CPU seconds for each record that it takes, while a consumer waits for rows.
inline double measure_feeding(broker& server, const workload& load, double rate) {
    input records(server, load);
    const output reader(server, server.unused_name(), load.partitions);
    const usage used = feed(records, rate, now(), [&] {
        return usage{.records = static_cast<double>(records.size()),
                     .broker = server.cpu_seconds()};
    });
    std::printf("  no job: CPU: broker %.2f s\n", used.broker);
    return used.broker / used.records;
}

struct steady_result {
    usage used;
    double p99 = 0; ///< of the seconds from when a record is due until its row is visible
};

inline steady_result read_steadily(broker& server, side which, const workload& load, double rate,
                                   int interval_ms) {
    input records(server, load);
    records.append(load.keys);
    job run(server, which, records, {.interval_ms = interval_ms});
    run.await_handled(0);
    run.await_rows();
    const auto first = static_cast<double>(records.size());
    const double began = now();
    const usage used =
        feed(records, rate, began, [&] { return usage_at(records.size(), server, run); });
    run.finish();

    std::vector<double> delays;
    run.rows().for_each([&](std::uint64_t serial, double seen) {
        const double due = (static_cast<double>(serial) - first) / rate;
        if (due >= settling_seconds) delays.push_back(seen - began - due);
    });
    std::ranges::sort(delays);
    const double p99 = delays.at(delays.size() * 99 / 100);
    print(which, used);
    std::printf("    delay: median %.3f s, p99 %.3f s\n", delays.at(delays.size() / 2), p99);
    return {used, p99};
}

/// Returns the most bytes that a worker takes for all these records.
inline double measure_memory(broker& server, side which, const input& records) {
    job run(server, which, records);
    run.await_handled(0);
    run.await_rows();
    return run.workers().peak_bytes();
}

/// Returns the seconds from a kill until each partition has shown the row of a later record.
inline double measure_recovery(broker& server, side which, const workload& load,
                               std::size_t victim) {
    constexpr double rate = 10'000, seconds_before = 3.5, patience = 120;
    input records(server, load);
    job run(server, which, records, {.loses_a_worker = true});
    run.await_handled(0);
    records.append(2'500'000);
    run.await_rows();

    const double began = now();
    records.append_at(rate, began, [&] { return now() >= began + seconds_before; });
    run.await_handled(0);
    const std::uint64_t next = records.size();
    const double killed = now();
    run.workers().kill(victim);
    records.append_at(rate, killed,
                      [&] { return run.rows().time_past(next) || now() > killed + patience; });
    const std::optional<double> recovered = run.rows().time_past(next);
    require(recovered.has_value(), "no output follows a kill");
    run.await_rows();
    std::printf("  %s: %.2f s after a kill of worker %zu\n", which.name(), *recovered - killed,
                victim);
    return *recovered - killed;
}

} // namespace joinery::bench::consumers
