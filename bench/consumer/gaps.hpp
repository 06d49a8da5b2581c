// SPDX-License-Identifier: Apache-2.0
#pragma once

// Three workers of one side with copies of their state, through a rolling update and kills.

#include "../deployment/disruptions.hpp"
#include "../measure.hpp"
#include "job.hpp"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <future>
#include <string>
#include <vector>

namespace joinery::bench::consumers {

/// Appends to an input from a thread, while it lives.
class steady_producer {
public:
    steady_producer(input& records, double rate)
        : done_(std::async(std::launch::async, [this, &records, rate] {
              records.append_at(rate, now(), [this] { return is_stopping_.load(); });
          })) {}
    ~steady_producer() { is_stopping_ = true; }

    /// Throws what the thread has thrown.
    void stop() {
        is_stopping_ = true;
        done_.get();
    }

private:
    std::atomic<bool> is_stopping_ = false;
    std::future<void> done_;
};

using arguments = std::vector<std::string>;

enum class disruption : std::uint8_t { rolling_update, kills };

inline arguments our_pod(const arguments& common, const deployments::pod& pod, disruption) {
    const std::string min_members = "2", fields = "0", window_ms = "0";
    arguments command{sibling("worker")};
    command.insert(command.end(), common.begin(), common.end());
    command.insert(command.end(), {pod.folder, pod.name, pod.address, pod.seed, min_members, fields,
                                   window_ms, "pod"});
    return command;
}

inline arguments their_pod(const arguments& common, const deployments::pod& pod, disruption kind) {
    const std::string transaction_timeout_ms = kind == disruption::kills ? "5000" : "60000";
    arguments command = java_command("Pod", 512, pod.folder);
    command.insert(command.begin() + 1, "-XX:TieredStopAtLevel=1");
    command.insert(command.end(), common.begin(), common.end());
    command.insert(command.end(), {pod.scratch, transaction_timeout_ms});
    return command;
}

struct deployed_side {
    std::string log_name;
    arguments (*command)(const arguments& common, const deployments::pod&, disruption);
    std::uint64_t key_groups; ///< or tasks
};

inline const workload deployed_load{.keys = 1'000'000, .active_keys = 1'000'000};
inline const deployed_side our_deployment{"joinery", our_pod, 128};
inline const deployed_side their_deployment{"kafka-streams", their_pod,
                                            static_cast<std::uint64_t>(deployed_load.partitions)};

/// A live worker of Kafka Streams that has missed a timeout loads its state anew.
inline void warn_of_fencing(const std::string& log_path) {
    std::ifstream log(log_path);
    int count = 0;
    for (std::string line; std::getline(log, line);)
        if (line.find("the thread is being fenced") != std::string::npos) ++count;
    if (count != 0) std::printf("  UNFAIR: live workers were fenced %d times\n", count);
}

/// Returns the gap in seconds; of kills, the median. Throws unless the rows are exact.
inline double measure_gap(broker& server, const deployed_side& which, disruption kind) {
    constexpr double rate = 2000;
    const bool has_kills = kind == disruption::kills;
    input records(server, deployed_load);
    const std::string name = server.unused_name();
    output rows(server, name + "-rows", deployed_load.partitions);
    const auto has_all_rows = [&] { return rows.size() * records_per_row >= records.size(); };

    const arguments common{server.address(), records.name, name, "rocksdb", "key", "1000"};
    deployments::deployment pods(
        which.log_name + (has_kills ? "-kills" : "-rollout"),
        [&](const deployments::pod& pod) { return which.command(common, pod, kind); });
    // While there is no state, Kafka Streams spreads its tasks without a probing rebalance.
    pods.await("all members", [&] {
        return std::ranges::all_of(
            pods.running(), [](const deployments::pod& each) { return each.admitted.has_value(); });
    });
    records.append(deployed_load.keys);
    pods.await("the first rows", has_all_rows);

    steady_producer producer(records, rate);
    deployments::disruptions disrupt(pods, which.key_groups, [&] { return rows.times(); });
    const double gap = has_kills ? median(gaps_of(disrupt.kills(5))) : disrupt.rolling_update().gap;
    producer.stop();

    pods.await("the last rows", has_all_rows);
    require(rows.equals(records), "the rows differ from those of a sequential program");
    std::puts("  the rows are exact");
    warn_of_fencing(pods.log.path);
    return gap;
}

} // namespace joinery::bench::consumers
