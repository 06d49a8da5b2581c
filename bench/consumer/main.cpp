// SPDX-License-Identifier: Apache-2.0
// extras::consumer from Kafka to Kafka, beside Kafka Streams and with its further features. See
// README.md.
#include "../rows.hpp"
#include "features.hpp"
#include "gaps.hpp"
#include "runs.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace joinery::bench::consumers {
namespace {

constexpr int turns = 3;
constexpr side ours;

const workload narrow{.keys = 100'000, .active_keys = 100'000};
const workload wide{.partitions = 128, .keys = 100'000, .active_keys = 100'000};
const workload shuffled{
    .partitions = 128, .keys = 100'000, .active_keys = 100'000, .changes_keys = true};
const workload large{.keys = 10'000'000, .active_keys = 10'000'000, .uses_rocksdb = true};

/// What both sides are compared by.
struct metric {
    std::string name, unit;
    better way = better::less;

    std::string row(const std::string& of, const std::string& who = "ours over theirs") const {
        return of + ": " + name + ", " + who;
    }
};
const metric cpu_rate{"records a CPU second", "k", better::more};
const metric memory{"peak memory", "MB"};
const metric delay{"p99 to visible output", "s"};
const metric recovery{"kill to output", "s"};
const metric rollout_gap{"gap in a rolling update", "s"};
const metric kill_gap{"gap after a kill", "s"};

/// A figure of each turn.
struct figures {
    std::vector<double> ours, theirs;
};

void compare(rows& table, const std::string& of, const metric& by, const figures& all,
             const std::optional<aim>& to) {
    table.plain(by.row(of, side::our_name), by.unit, median(all.ours), by.way);
    table.plain(by.row(of, side::their_name), by.unit, median(all.theirs), by.way);
    const std::vector<double> ratios = over(all.ours, all.theirs);
    if (to)
        table.figure(by.row(of), "x", median(ratios), *to, by.way, spread(ratios));
    else
        table.plain(by.row(of), "x", median(ratios), by.way);
}

/// A comparison is fair only while these hold.
void fairness_rows(rows& table, const std::string& of, const std::vector<usage>& theirs) {
    double compiler = 0, collector = 0;
    for (const usage& each : theirs) {
        compiler = (std::max)(compiler, 100 * each.compiler / each.workers);
        collector = (std::max)(collector, 100 * each.collector / each.workers);
    }
    table.figure(of + ": most of a JVM's CPU time in its compiler", "%", compiler, {10, 10});
    table.figure(of + ": most of a JVM's CPU time in its collector", "%", collector, {10, 10});
}

/// The broker, and the JVMs for all rows but those that need a small heap or a kill.
class testbed {
public:
    broker server;

    /// The first call warms up the JVMs, the broker's included.
    side peer() {
        if (jvms_) return {&*jvms_};
        const side streams{&jvms_.emplace(2048)};
        std::puts("  warming up");
        input records(server, narrow);
        records.append(4'000'000);
        read_backlog(server, streams, records, narrow.keys);
        read_steadily(server, ours, narrow, 10'000, 100);
        for (int left = 12; left > 0; --left) {
            const usage used = read_steadily(server, streams, narrow, 10'000, 20).used;
            if (used.compiler < used.workers / 10) break;
        }
        std::puts("  measuring");
        return streams;
    }

private:
    std::optional<jvm_pair> jvms_;
};

struct backlog {
    std::string name;
    workload load;
    std::uint64_t skipped = 0;
    std::uint64_t our_records = 0, their_records = 0; ///< so that each window has many commits
    aim rate_aim;
};

void backlog_rows(rows& table, testbed& bed, const backlog& given) {
    const side streams = bed.peer();
    input our_records(bed.server, given.load), their_records(bed.server, given.load);
    our_records.append(given.our_records);
    their_records.append(given.their_records);

    figures rates;
    std::vector<usage> theirs;
    for (int turn = 0; turn < turns; ++turn) {
        theirs.push_back(read_backlog(bed.server, streams, their_records, given.skipped));
        rates.theirs.push_back(theirs.back().cpu_rate() / 1e3);
        const usage used = read_backlog(bed.server, ours, our_records, given.skipped);
        rates.ours.push_back(used.cpu_rate() / 1e3);
    }
    compare(table, given.name, cpu_rate, rates, given.rate_aim);
    fairness_rows(table, given.name, theirs);
}

struct steady {
    std::string name;
    workload load;
    double rate = 0; ///< records a second
    int interval_ms = 1000;
    aim delay_aim;
    std::optional<aim> rate_aim = {}; ///< without it, there is no such row
};

void steady_rows(rows& table, testbed& bed, const steady& given) {
    const side streams = bed.peer();
    figures rates, delays;
    std::vector<usage> theirs;
    std::vector<double> idle_cores;
    for (int turn = 0; turn < turns; ++turn) {
        const double feeding =
            given.rate_aim ? measure_feeding(bed.server, given.load, given.rate) : 0;
        const auto measure = [&](side which, std::vector<double> figures::*of) {
            auto [used, p99] =
                read_steadily(bed.server, which, given.load, given.rate, given.interval_ms);
            used.broker -= feeding * used.records;
            (rates.*of).push_back(used.cpu_rate() / 1e3);
            (delays.*of).push_back(p99);
            idle_cores.push_back(used.idle / used.time);
            return used;
        };
        theirs.push_back(measure(streams, &figures::theirs));
        measure(ours, &figures::ours);
    }
    if (given.rate_aim) compare(table, given.name, cpu_rate, rates, given.rate_aim);
    compare(table, given.name, delay, delays, given.delay_aim);
    fairness_rows(table, given.name, theirs);
    table.figure(given.name + ": idle cores", "", median(idle_cores), {0.5, 0.5}, better::more);
}

struct footprint {
    std::string name;
    workload load;
    std::uint64_t records = 0;
    int heap_megabytes = 0;
    std::optional<aim> memory_aim = {};
};

void memory_rows(rows& table, testbed& bed, const footprint& given) {
    input records(bed.server, given.load);
    records.append(given.records);
    const double our_peak = measure_memory(bed.server, ours, records);
    jvm_pair jvms(given.heap_megabytes);
    const double their_peak = measure_memory(bed.server, {&jvms}, records);
    compare(table, given.name, memory, {{our_peak / 1e6}, {their_peak / 1e6}}, given.memory_aim);
}

// Few keys change after the first million records, so that Kafka Streams' changelog is about as
// short as after a compaction.
void recovery_rows(rows& table, testbed& bed, const std::string& name) {
    const workload load{.keys = 1'000'000, .active_keys = 1000};
    double our_time = 0, their_time = 0;
    for (std::size_t victim = 0; victim < 2; ++victim) {
        our_time += measure_recovery(bed.server, ours, load, victim);
        jvm_pair jvms(256);
        their_time += measure_recovery(bed.server, {&jvms}, load, victim);
    }
    compare(table, name, recovery, {{our_time / 2}, {their_time / 2}}, aim{1, 0.3});
}

void gap_rows(rows& table, const std::string& name) {
    broker server;
    // By default, a dead worker's transaction stays open for up to 10 s beyond its timeout.
    server.restart_with("transaction.abort.timed.out.transaction.cleanup.interval.ms=500");
    const auto add_rows = [&](const metric& by, disruption kind) {
        if (!table.wanted(by.row(name))) return;
        const double our_gap = measure_gap(server, our_deployment, kind);
        const double their_gap = measure_gap(server, their_deployment, kind);
        compare(table, name, by, {{our_gap}, {their_gap}}, std::nullopt);
    };
    add_rows(rollout_gap, disruption::rolling_update);
    add_rows(kill_gap, disruption::kills);
}

const backlog backlogs[] = {
    {"a backlog in memory", narrow, 1'000'000, 16'000'000, 5'000'000, {4, 8}},
    {"a backlog on RocksDB", large, 10'500'000, 14'000'000, 14'000'000, {1.2, 3}},
};
const steady steady_rates[] = {
    {"an interval of 100 ms", narrow, 10'000, 100, {1, 0.7}},
    {"a steady rate", narrow, 50'000, 1000, {1.3, 1}, aim{2, 5}},
    {"rows in 128 partitions", wide, 20'000, 1000, {0.9, 0.6}},
    {"rows under other keys", shuffled, 20'000, 1000, {1.3, 0.6}},
};
const footprint footprints[] = {
    {"100,000 keys in memory", narrow, 8'000'000, 96, aim{0.5, 0.2}},
    {"128 partitions", wide, 8'000'000, 192},
    {"10 million keys on RocksDB", large, 13'000'000, 192, aim{0.5, 0.2}},
};

void all_rows(rows& table) {
    std::optional<testbed> bed;
    try {
        require(std::filesystem::exists(sibling("streams") + "/Counts.class"), "no peer");
        bed.emplace();
    } catch (const std::runtime_error&) {
        std::puts("  it needs Java, build/kafka and build/streams-jars: scripts/setup --bench");
    }
    const auto with_broker = [&](auto add_rows, const auto& given) {
        return [&bed, add_rows, given](rows& into) {
            if (bed) add_rows(into, *bed, given);
        };
    };
    for (const steady& each : steady_rates)
        table.section({delay.row(each.name)}, with_broker(steady_rows, each));
    for (const backlog& each : backlogs)
        table.section({cpu_rate.row(each.name)}, with_broker(backlog_rows, each));
    for (const footprint& each : footprints)
        table.section({memory.row(each.name)}, with_broker(memory_rows, each));
    const std::string million_keys = "a million keys";
    table.section({recovery.row(million_keys)}, with_broker(recovery_rows, million_keys));
    feature_rows(table, bed ? &bed->server : nullptr, narrow);

    const std::string copies = "failover copies";
    table.section({rollout_gap.row(copies), kill_gap.row(copies)}, [&](rows& into) {
        if (!bed) return;
        bed.reset(); // these rows have a broker of their own
        gap_rows(into, copies);
    });
}

} // namespace
} // namespace joinery::bench::consumers

int main(int argc, char** argv) try {
    joinery::bench::rows table("consumer", joinery::bench::options::of(argc, argv));
    joinery::bench::consumers::all_rows(table);
    return table.finish();
} catch (const std::exception& failed) { // the processes have ended by now
    std::fprintf(stderr, "%s\n", failed.what());
    return 1;
}
