// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../rows.hpp"
#include "example.hpp"
#include "flink.hpp"
#include "job.hpp"

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <functional>
#include <future>
#include <map>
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

/// Measures what a row needs, and only once.
class recovery_rows {
public:
    void add(rows& table, const std::string& kind, const detector& by) {
        const std::string row = kind + ": kill to commit, by " + by.name;
        const std::string flink_row = row + ", over Flink";
        table.section({row, flink_row}, [&](rows&) {
            if (!database::is_installed(kind)) return;
            const std::vector<double> all = ours(kind, by, &outage::seconds);
            table.figure(row, "s", median(all), by.seconds, better::less, spread(all));
            if (table.wanted(flink_row) && flink_cluster::is_installed())
                table.figure(flink_row, "x", median(all) / flink(by), {1, 0.3});
        });
    }

private:
    // A job for each victim. They mostly wait, so they overlap.
    static std::vector<outage> kill_each(const std::string& kind, const detector& by) {
        std::deque<database> stores;
        while (stores.size() < worker_count) stores.emplace_back(kind);
        std::vector<std::future<outage>> runs;
        for (const database& store : stores) {
            runs.push_back(std::async(std::launch::async, by.kill, std::cref(store), runs.size()));
            std::this_thread::sleep_for(500ms);
        }
        std::vector<outage> all;
        for (auto& each : runs) all.push_back(each.get());
        return all;
    }
    std::vector<double> ours(const std::string& kind, const detector& by, double outage::*part) {
        std::vector<outage>& runs = ours_[kind + by.name];
        if (runs.empty()) runs = kill_each(kind, by);
        std::vector<double> all;
        for (const outage& each : runs) all.push_back(each.*part);
        return all;
    }
    double flink(const detector& by) {
        constexpr std::size_t kills = 3;
        std::vector<double>& all = flink_[by.name];
        if (all.empty()) {
            const double timeout = median(ours("SQLite", by_swim, &outage::detection));
            flink_cluster cluster(timeout);
            for (std::size_t victim = 0; victim < kills; ++victim)
                all.push_back(cluster.recover(victim, by.flink_signal, phase_of(victim, kills)));
            std::printf("  Flink with a heartbeat timeout of %.3g s: %.3g, %.3g and %.3g s\n",
                        timeout, all[0], all[1], all[2]);
        }
        return median(all);
    }

    std::map<std::string, std::vector<outage>> ours_;
    std::map<std::string, std::vector<double>> flink_;
};

} // namespace joinery::bench::checkpoints
