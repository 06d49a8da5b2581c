// SPDX-License-Identifier: Apache-2.0
// Live jobs as processes of examples/nexmark, see live/README.md.
#include "../examples/nexmark/sequential.hpp"
#include "live/job.hpp"
#include "live/kafka.hpp"
#include "rows.hpp"
#include "worker/examples.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <exception>
#include <string>
#include <thread>
#include <vector>

namespace joinery::bench::live {
namespace {

const std::string lines_row = "lines of 14_log_analytics";
const std::string slow_row = "record to row, p99, over emit_every: 3 records a second";
const std::string rate_row = "the full rate: q17, three workers, two copies";
const std::string fast_row = "record to row, p99, over emit_every: half of the full rate";
const std::string kill_row = "kill to the next output, over the time to detect the death";
const std::string outage_row = "kill to the next output";
const std::string memory_row = "memory after 10,000 windows, over its peak in the first 100";
const std::string disk_row = "disk after 10,000 windows, over its peak in the first 100";
const std::string megabytes_row = "memory after 10,000 windows";
const std::string kilobytes_row = "disk after 10,000 windows";

double now() { return static_cast<double>(wall_ms()); }

/// The p99 of the time from an event's arrival until a reader of the sink sees it, over emit_every.
double latency(std::uint64_t rate, std::uint64_t seconds) {
    // The input goes on behind the measured events, since its end would end a batch early.
    const job_options options{.query = "q17", .events = rate * (seconds + 60), .rate = rate};
    const std::uint64_t measured = rate * seconds;
    const job running(options);
    std::vector<double> waits;
    std::vector<std::uint64_t> seen;
    for (std::uint32_t p = 0; p < partitions; ++p) seen.push_back(p);
    watch("the events", [&] {
        const auto next = running.next_events();
        const double time = now();
        for (std::uint32_t p = 0; p < partitions; ++p)
            for (; seen[p] < (std::min)(next[p], measured); seen[p] += partitions)
                waits.push_back(time - running.arrival(seen[p]));
        return waits.size() == measured;
    });
    std::sort(waits.begin(), waits.end());
    const double p99 = waits[(waits.size() * 99 + 99) / 100 - 1];
    std::printf("  %zu records: median %.0f ms, p99 %.0f ms\n", waits.size(),
                waits[waits.size() / 2], p99);
    return p99 / static_cast<double>(options.emit_every);
}

void latency_row(rows& rows, const std::string& name, std::uint64_t rate, std::uint64_t seconds) {
    std::vector<double> ratios(long_round_count);
    for (double& each : ratios) each = latency(rate, seconds);
    rows.figure(name, "x", median(ratios), {2, 1.5}, better::less, spread(ratios));
}

void fast_rows(rows& rows) {
    constexpr std::uint64_t events = 4'000'000;
    std::vector<double> rates(long_round_count);
    for (double& each : rates) {
        const job running({.query = "q17", .events = events});
        watch("the events", [&] { return running.committed() >= events; });
        each = events * 1000 / (now() - static_cast<double>(running.start()));
    }
    const double rate = median(rates);
    rows.plain(rate_row, "M/s", rate / 1e6, better::more);
    if (rows.wanted(fast_row)) // for longer than checkpoint_every
        latency_row(rows, fast_row, static_cast<std::uint64_t>(rate / 2), 12);
}

/// Milliseconds from a kill.
struct outage {
    double detected = 0; ///< until the first survivor declares the death
    double resumed = 0;  ///< until every partition has output of an event that arrived after it
};

outage takeover(std::size_t victim) {
    job running({.query = "q17", .events = 100'000'000, .rate = 10'000});
    watch("the first events", [&] { return running.committed() >= 20'000; });
    require(!running.has_logged("member_down"), "a worker was declared dead before the kill");
    running.workers().kill(victim);
    const double killed = now();
    double detected = 0, resumed = 0;
    watch("the takeover", [&] {
        if (detected == 0 && running.has_logged("member_down")) detected = now() - killed;
        if (resumed == 0 && running.arrival(running.committed() - partitions) > killed)
            resumed = now() - killed;
        return detected != 0 && resumed != 0;
    });
    std::printf("  detected after %.0f ms, output after %.0f ms\n", detected, resumed);
    return {detected, resumed};
}

void kill_rows(rows& rows) {
    std::vector<double> ratios, seconds;
    for (const outage& each : {takeover(0), takeover(1), takeover(2)}) {
        ratios.push_back(each.resumed / each.detected);
        seconds.push_back(each.resumed / 1000);
    }
    rows.plain(outage_row, "s", median(seconds));
    rows.figure(kill_row, "x", median(ratios), {2, 1.5}, better::less, spread(ratios));
}

struct footprint {
    double memory = 0;
    double disk = 0;
};

/// The peak during 100 windows at 20 a second, after so many others at full speed. That is slow
/// enough to span several checkpoints and the removal of old ones.
footprint peak_after(std::uint64_t windows) {
    constexpr std::uint64_t window = 1000; // events in the 2 s by which q5 slides
    job running({.query = "q5",
                 .events = 100'000 * window,
                 .density = window / 2,
                 .rate = 20 * window,
                 .backlog = windows * window,
                 .emit_every = 100,
                 .checkpoint_every = 500});
    std::uint64_t first = 0;
    if (windows != 0) {
        watch("the backlog", [&] { return running.arrival(running.committed()) > now() - 500; });
        std::this_thread::sleep_for(std::chrono::seconds(3)); // its checkpoints are larger
        require(running.rows().size() >= windows, "the windows are not emitted");
        first = running.committed() / window;
    }
    footprint peak;
    watch("the windows", [&] {
        peak.memory = (std::max)(peak.memory, running.workers().resident());
        peak.disk = (std::max)(peak.disk, running.disk());
        return running.committed() >= (first + 100) * window;
    });
    std::printf("  from window %d: memory %.1f MB, disk %.1f KB\n", static_cast<int>(first),
                peak.memory / 1e6, peak.disk / 1e3);
    return peak;
}

void growth_rows(rows& rows) {
    const footprint early = peak_after(0), late = peak_after(10'000);
    rows.plain(megabytes_row, "MB", late.memory / 1e6);
    rows.plain(kilobytes_row, "KB", late.disk / 1e3);
    rows.figure(memory_row, "x", late.memory / early.memory, {2, 1.2});
    rows.figure(disk_row, "x", late.disk / early.disk, {2, 1.2});
}

void query_row(rows& rows, const std::string& query, std::uint64_t events) {
    const std::string name = "Nexmark " + query + ", events a core-second";
    rows.section({name}, [&](auto&) {
        const job_options options{.query = query, .events = events, .workers = 1};
        job running(options);
        watch(query, [&] { return running.workers().has_ended(0); });
        const double seconds = running.workers().cpu_ns() / 1e9;
        require(running.rows() == nexmark::sequential(events, options.density).rows(query),
                query + " differs from the sequential pass");
        rows.plain(name, "M", static_cast<double>(events) / seconds / 1e6, better::more);
    });
}

void all_rows(rows& rows) {
    rows.section({lines_row}, [](auto& into) {
        if (const auto lines = working::lines_of("14_log_analytics.cpp"); lines != 0)
            into.figure(lines_row, "lines", static_cast<double>(lines), {40, 30});
    });
    rows.section({slow_row}, [](auto& into) { latency_row(into, slow_row, 3, 20); });
    rows.section({rate_row, fast_row}, fast_rows);
    rows.section({outage_row, kill_row}, kill_rows);
    rows.section({megabytes_row, kilobytes_row, memory_row, disk_row}, growth_rows);
    rows.section({backlog_rate_row, backlog_cpu_row, backlog_memory_row}, backlog_rows);
    query_row(rows, "q1", 1'000'000);
    for (const char* query : {"q5", "q7", "q8", "q17"}) query_row(rows, query, 4'000'000);
}

} // namespace
} // namespace joinery::bench::live

int main(int argc, char** argv) try {
    namespace bench = joinery::bench;
    bench::rows rows("live", bench::options::of(argc, argv));
    bench::live::all_rows(rows);
    return rows.finish();
} catch (const std::exception& failed) {
    std::fprintf(stderr, "live: %s\n", failed.what());
    return 1;
}
