// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../rows.hpp"
#include "example.hpp"
#include "flink.hpp"
#include "job.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <thread>
#include <vector>

// From a kill to the first commit of the next generation.
namespace joinery::bench::checkpoints {

/// Spreads the kills evenly over an epoch.
inline std::chrono::milliseconds phase_of(std::size_t kill, std::size_t kills) {
    return std::chrono::milliseconds((1000 * kill + 500) / kills);
}

struct outage {
    double seconds = 0;
    double detection = 0; ///< until the first survivor has declared the death
};

inline outage kill_worker(const database& store, std::size_t victim) {
    job run(store, each_second);
    const entry before = run.log.await_epoch(4);
    std::this_thread::sleep_for(phase_of(victim, worker_count));
    const std::uint64_t killed = ns_of();
    run.workers.kill(victim);
    const auto is_next = [&](const entry& it) {
        return it.generation > before.generation && it.epoch >= before.epoch;
    };
    const entry after = run.log.await("committed", 1, is_next);
    run.log.await("verified", worker_count - 1, is_next);
    return {seconds_between(killed, after.ended),
            seconds_between(killed, run.log.all("member_down", killed).at(0).ended)};
}

inline outage kill_example(const database& store, std::size_t victim) {
    example_job run(store, {"--rate", "1200"}); // 1,000 words a second in all, as Flink gets
    const std::size_t survivor = (victim + 1) % worker_count;
    const auto before = run.await(survivor, 1, 4);
    std::this_thread::sleep_for(phase_of(victim, worker_count));
    const std::uint64_t killed = ns_of();
    run.kill(victim);
    const auto after = run.await(survivor, before.generation + 1, before.epoch + 1);
    run.verify(after);
    return {seconds_between(killed, after.seen)};
}

/// A way in which a death is found.
struct detector {
    std::string name;
    outage (*kill)(const database& store, std::size_t victim);
    int flink_signal;
    aim seconds;
};
// A TaskManager that is stopped keeps its connections, so only heartbeats can tell.
inline const detector by_swim{"SWIM", kill_worker, SIGSTOP, {8, 3}};
inline const detector by_shuffle{"the shuffle", kill_example, SIGKILL, {3, 1}};

/// The median of a job for each victim. They mostly wait, so they overlap.
inline outage kill_each(const std::string& kind, const detector& by) {
    std::deque<database> stores;
    while (stores.size() < worker_count) stores.emplace_back(kind);
    std::vector<std::future<outage>> runs;
    for (const database& store : stores) {
        runs.push_back(std::async(std::launch::async, by.kill, std::cref(store), runs.size()));
        std::this_thread::sleep_for(500ms);
    }
    std::vector<double> seconds, detections;
    for (auto& run : runs) {
        const outage each = run.get();
        seconds.push_back(each.seconds);
        detections.push_back(each.detection);
    }
    return {median(seconds), median(detections)};
}

/// Flink gets as long to find a death as SWIM takes.
inline double heartbeat_timeout() {
    static const double seconds = [] {
        std::vector<double> rounds(long_round_count);
        for (double& each : rounds) each = kill_each("SQLite", by_swim).detection;
        return median(rounds);
    }();
    return seconds;
}

/// Seconds of each round, with one store or with Flink.
struct recoveries {
    recoveries(const std::string& who, const detector& by)
        : kind(who), row(who + ": kill to commit, by " + by.name) {}

    std::string kind;
    std::string row;
    std::string ratio_row = row + ", over Flink";
    std::vector<double> rounds;
};

/// The stores and Flink take turns. Flink's cluster stays up between its turns, and so stays warm.
inline void recover_in_turns(rows& table, const detector& by, std::vector<recoveries>& stores,
                             recoveries& flink) {
    const auto is_compared = [&](const recoveries& it) { return table.wanted(it.ratio_row); };
    std::optional<flink_cluster> cluster;
    if (flink_cluster::is_installed() &&
        (table.wanted(flink.row) || std::ranges::any_of(stores, is_compared))) {
        cluster.emplace(heartbeat_timeout());
        cluster->await_commits();
        if (&by == &by_swim)
            table.plain("Flink: kill to commit, its heartbeat timeout", "s", heartbeat_timeout());
    }
    for (std::size_t round = 0; round < long_round_count; ++round) {
        for (recoveries& each : stores)
            if (database::is_installed(each.kind) && (table.wanted(each.row) || is_compared(each)))
                each.rounds.push_back(kill_each(each.kind, by).seconds);
        if (cluster)
            flink.rounds.push_back(
                cluster->recover(round, by.flink_signal, phase_of(round, long_round_count)));
    }
}

inline void recovery_rows(rows& table, const detector& by) {
    std::vector<recoveries> stores{{"SQLite", by}, {"PostgreSQL", by}};
    recoveries flink("Flink", by);
    recover_in_turns(table, by, stores, flink);
    for (const recoveries& each : stores)
        table.section({each.row, each.ratio_row}, [&](rows&) {
            if (each.rounds.empty()) return;
            table.figure(each.row, "s", median(each.rounds), by.seconds, better::less,
                         spread(each.rounds));
            const std::vector<double> ratios = over(each.rounds, flink.rounds);
            if (ratios.empty()) return;
            table.figure(each.ratio_row, "x", median(ratios), {1, 0.3}, better::less,
                         spread(ratios));
        });
    table.section({flink.row}, [&](rows&) {
        if (!flink.rounds.empty()) table.plain(flink.row, "s", median(flink.rounds));
    });
}

} // namespace joinery::bench::checkpoints
