// SPDX-License-Identifier: Apache-2.0
#pragma once

// The rows of job-wide windows, queries and the test driver.

#include "../rows.hpp"
#include "runs.hpp"
#include "unit_test.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

namespace joinery::bench::consumers {

inline constexpr const char* two_fields_row =
    "features: windows of a counter and a hyperloglog, over none";
inline constexpr const char* four_fields_row =
    "features: with a top list and quantiles too, over none";
inline constexpr const char* window_delay_row = "features: p99 to a window's row, in intervals";
inline constexpr const char* query_row = "features: a query at half of the full rate, median";
inline constexpr const char* unit_test_row = "features: a test of ten records on the driver";

/// Measures from the first million records until all output is visible. The client may read one
/// partition of a backlog after another, and windows are then complete only near the end.
inline usage read_to_end(broker& server, const input& records, window_fields fields) {
    job run(server, {}, records, {.fields = fields});
    const usage before = usage_at(run.await_handled(1'000'000), server, run);
    run.await_output();
    const usage used = usage_at(records.size(), server, run) - before;
    run.finish();
    std::printf("  %d fields:", static_cast<int>(fields));
    print({}, used);
    return used;
}

/// The greater median of both workers' queries, in seconds, while they read a backlog.
inline double query_delay_in_backlog(broker& server, const input& records) {
    job run(server, {}, records);
    run.await_handled(1'000'000);
    for (std::size_t worker = 0; worker < 2; ++worker) run.workers().ask(worker, "begin queries");
    run.await_handled(records.size() * 3 / 4);
    double delay = 0;
    for (std::size_t worker = 0; worker < 2; ++worker) {
        const double median = run.workers().ask(worker, "end queries").query_delay;
        require(median > 0, "no query has found its key");
        delay = (std::max)(delay, median);
    }
    run.finish();
    return delay;
}

/// Adds the rows that read a backlog. Returns the records a second without windows.
inline double window_rate_rows(rows& table, broker& server, workload load) {
    // A window has 600,000 records, which is about one commit's worth.
    load.records_per_ms = 10;
    load.window_ms = 60'000;
    input records(server, load);
    records.append(10'000'000);
    const auto read = [&](window_fields fields) { return read_to_end(server, records, fields); };
    std::puts("  warming up");
    read(window_fields::none);
    std::puts("  measuring");

    std::vector<double> none, two, four, full_rates, query_delays;
    for (int turn = 0; turn < long_round_count; ++turn) {
        two.push_back(read(window_fields::two).cpu_rate());
        const usage used = read(window_fields::none);
        none.push_back(used.cpu_rate());
        full_rates.push_back(used.records / used.time);
        four.push_back(read(window_fields::four).cpu_rate());
        query_delays.push_back(1e3 * query_delay_in_backlog(server, records));
    }
    const auto add_ratio = [&](const char* name, const std::vector<double>& rates, const aim& to) {
        const std::vector<double> ratios = over(rates, none);
        table.figure(name, "x", median(ratios), to, better::more, spread(ratios));
    };
    table.plain("features: records a CPU second without windows", "k", median(none) / 1e3,
                better::more);
    add_ratio(two_fields_row, two, {0.8, 0.95});
    add_ratio(four_fields_row, four, {0.5, 0.8});
    table.figure("features: a query at the full rate, median", "ms", median(query_delays),
                 {3, 0.2}, better::less, spread(query_delays));
    return median(full_rates);
}

inline void query_rows(rows& table, broker& server, const workload& load, double rate) {
    input records(server, load);
    records.append(load.keys);
    job run(server, {}, records);
    run.await_handled(0);
    run.await_rows();

    bool has_begun = false;
    double delay = 0;
    const usage used = feed(records, rate, now(), [&] {
        std::uint64_t handled = 0;
        for (std::size_t worker = 0; worker < 2; ++worker) {
            const worker_pair::status answer =
                run.workers().ask(worker, has_begun ? "end queries" : "begin queries");
            require(!has_begun || answer.query_delay > 0, "no query has found its key");
            handled += answer.handled;
            delay = (std::max)(delay, answer.query_delay);
        }
        has_begun = true;
        return usage_at(handled, server, run);
    });
    run.finish();
    print({}, used);
    table.figure(query_row, "ms", 1e3 * delay, {3, 0.2});
    // The producer shares the cores, so the job may not get the rate that it should.
    table.plain("features: the rate during the queries, over half of the full one", "x",
                used.records / used.time / rate, better::more);
}

inline void window_delay_rows(rows& table, broker& server, workload load) {
    constexpr double interval_seconds = 1;
    constexpr std::size_t window_count = 200;
    load.records_per_ms = 50;
    load.window_ms = 310; // windows thus end at all phases of an interval
    const auto rate = static_cast<double>(1000 * load.records_per_ms);

    input records(server, load);
    records.append(load.keys);
    job run(server, {}, records, {.fields = window_fields::four});
    run.await_handled(0);
    run.await_rows();
    const auto first = static_cast<double>(records.size());
    const double began = now();
    const double end =
        began + settling_seconds + 1e-3 * window_count * static_cast<double>(load.window_ms);
    records.append_at(rate, began, [&] { return now() >= end; });
    run.finish();

    std::vector<double> delays;
    auto window = records.windows().begin();
    run.windows().for_each([&](std::uint64_t, double seen) {
        const double due = (static_cast<double>((window++)->closing_serial) - first) / rate;
        if (due >= settling_seconds) delays.push_back(seen - began - due);
    });
    std::ranges::sort(delays);
    std::printf("  %zu windows; delay: median %.3f s, most %.3f s\n", delays.size(),
                delays.at(delays.size() / 2), delays.back());
    const double p99 = delays.at(delays.size() * 99 / 100);
    table.figure(window_delay_row, "x", p99 / interval_seconds, {2.5, 1.5});
}

inline void unit_test_rows(rows& table) {
    std::vector<double> times;
    for (int run = 0; run < 101; ++run) {
        const double began = now();
        run_unit_test();
        times.push_back(1e3 * (now() - began));
    }
    std::printf("  the first test: %.3f ms\n", times.front());
    table.figure(unit_test_row, "ms", median(times), {10, 1});
}

/// Without a broker, only the last row is measured.
inline void feature_rows(rows& table, broker* server, const workload& load) {
    table.section({two_fields_row, four_fields_row, query_row}, [&](rows& into) {
        if (server == nullptr) return;
        const double full_rate = window_rate_rows(into, *server, load);
        if (into.wanted(query_row)) query_rows(into, *server, load, full_rate / 2);
    });
    table.section({window_delay_row}, [&](rows& into) {
        if (server != nullptr) window_delay_rows(into, *server, load);
    });
    table.section({unit_test_row}, unit_test_rows);
}

} // namespace joinery::bench::consumers
