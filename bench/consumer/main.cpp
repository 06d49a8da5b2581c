// SPDX-License-Identifier: Apache-2.0
// extras::consumer beside Kafka Streams, from Kafka to Kafka. See ../README.md.
#include "../rows.hpp"
#include "runs.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <optional>
#include <string>

namespace joinery::bench::consumers {
namespace {

struct scenario {
    std::string name;
    workload load;
    std::uint64_t records = 0, skipped = 0; ///< of the backlog
    int heap_megabytes = 0;
    std::optional<aim> rate_aim = {}; ///< without it, no row of the scenario has a bar
};

const scenario in_memory{.name = "100,000 keys in memory",
                         .load = {.keys = 100'000, .active_keys = 100'000},
                         .records = 8'000'000,
                         .skipped = warm_up_records,
                         .heap_megabytes = 96,
                         .rate_aim = aim{2, 5}};
const scenario wide{.name = "128 partitions",
                    .load = {.partitions = 128, .keys = 100'000, .active_keys = 100'000},
                    .records = 8'000'000,
                    .skipped = warm_up_records,
                    .heap_megabytes = 192};
const scenario on_disk{
    .name = "10 million keys on RocksDB",
    .load = {.keys = 10'000'000, .active_keys = 10'000'000, .uses_rocksdb = true},
    .records = 13'000'000,
    .skipped = 10'500'000,
    .heap_megabytes = 192,
    .rate_aim = aim{1.2, 3}};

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
const std::string million_keys = "a million keys";

void compare(rows& table, const std::string& of, const metric& by, double ours, double theirs,
             const std::optional<aim>& to) {
    table.plain(by.row(of, name_of(side::joinery)), by.unit, ours, by.way);
    table.plain(by.row(of, name_of(side::streams)), by.unit, theirs, by.way);
    if (to)
        table.figure(by.row(of), "x", ours / theirs, *to, by.way);
    else
        table.plain(by.row(of), "x", ours / theirs, by.way);
}

void scenario_rows(rows& table, broker& server, const scenario& given) {
    const auto add = [&](const metric& by, double ours, double theirs, const aim& to) {
        compare(table, given.name, by, ours, theirs,
                given.rate_aim ? std::optional(to) : std::nullopt);
    };
    input records(server, given.load);
    records.append(given.records);
    const auto read = [&](side which) {
        return read_backlog(server, which, records, given.skipped, given.heap_megabytes);
    };
    const backlog_result ours = read(side::joinery), theirs = read(side::streams);
    add(cpu_rate, ours.cpu_rate / 1e3, theirs.cpu_rate / 1e3, given.rate_aim.value_or(aim{}));
    add(memory, ours.peak_bytes / 1e6, theirs.peak_bytes / 1e6, {0.5, 0.2});
    if (given.load.uses_rocksdb || !table.wanted(delay.row(given.name))) return;

    const double rate = (std::min)(ours.rate, theirs.rate) / 2;
    const auto delay_of = [&](side which) {
        return measure_delay(server, which, given.load, rate, given.heap_megabytes);
    };
    const double our_delay = delay_of(side::joinery);
    add(delay, our_delay, delay_of(side::streams), {1.3, 1});
}

// Few keys change after the first million records, so that Kafka Streams' changelog is about as
// short as after a compaction.
void recovery_rows(rows& table, broker& server) {
    const workload load{.keys = 1'000'000, .active_keys = 1000};
    constexpr int heap_megabytes = 256;
    double ours = 0, theirs = 0;
    for (std::size_t victim = 0; victim < 2; ++victim) {
        ours += measure_recovery(server, side::joinery, load, victim, heap_megabytes);
        theirs += measure_recovery(server, side::streams, load, victim, heap_megabytes);
    }
    compare(table, million_keys, recovery, ours / 2, theirs / 2, aim{1, 0.3});
}

void all_rows(rows& table) {
    std::optional<broker> server;
    try {
        require(std::filesystem::exists(sibling("streams") + "/Counts.class"), "no peer");
        server.emplace();
    } catch (const std::runtime_error&) {
        std::puts("  it needs Java, build/kafka and build/streams-jars: scripts/setup --bench");
    }
    for (const scenario& each : {in_memory, wide, on_disk}) {
        const auto run = [&](rows& into) {
            if (server) scenario_rows(into, *server, each);
        };
        if (each.load.uses_rocksdb)
            table.section({cpu_rate.row(each.name), memory.row(each.name)}, run);
        else
            table.section({cpu_rate.row(each.name), memory.row(each.name), delay.row(each.name)},
                          run);
    }
    table.section({recovery.row(million_keys)}, [&](rows& into) {
        if (server) recovery_rows(into, *server);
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
