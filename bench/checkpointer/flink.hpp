// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "job.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

namespace joinery::bench::checkpoints {

/// A standalone Flink that runs flink/Recovery.java: five TaskManagers and a JobManager, each a
/// process on loopback. Its checkpoints are files.
class flink_cluster {
public:
    static bool is_installed() { return std::filesystem::exists(classes() / "Recovery.class"); }

    explicit flink_cluster(double heartbeat_timeout_seconds) {
        const std::string folder = all_.folder();
        const auto ports = replicas::free_ports(SOCK_STREAM, 2);
        std::ofstream(all_.folder() / "config.yaml")
            << std::ifstream(classes() / "config.yaml").rdbuf() << "rest.port: " << ports[0]
            << "\njobmanager.rpc.port: " << ports[1] << "\nexecution.checkpointing.dir: file://"
            << folder << "/checkpoints"
            << "\nheartbeat.timeout: " << static_cast<int>(1000 * heartbeat_timeout_seconds)
            << "ms\n";
        const std::string runtime = "org.apache.flink.runtime.";
        for (std::size_t each = 0; each < worker_count; ++each)
            java({runtime + "taskexecutor.TaskManagerRunner", "--configDir", folder});
        java({runtime + "entrypoint.StandaloneSessionClusterEntrypoint", "--configDir", folder});
        java({"Recovery", folder});
    }

    /// Waits for three more commits of each task.
    entry await_commits() {
        const std::uint64_t called = ns_of();
        return log_.await("committed", 3 * worker_count,
                          [&](const entry& it) { return it.ended > called; });
    }

    /// Sends the signal to a TaskManager, so long after a commit. Returns the seconds until the
    /// first commit of the restarted job.
    double recover(std::size_t victim, int signal, std::chrono::milliseconds phase) {
        const entry before = await_commits();
        std::this_thread::sleep_for(phase);
        const std::uint64_t killed = ns_of();
        all_.kill(victim, signal);
        const entry after = log_.await(
            "committed", 1, [&](const entry& it) { return it.generation > before.generation; });
        log_.await("restored", worker_count, [&](const entry& it) {
            return it.generation == after.generation && it.epoch >= before.epoch;
        });
        require(log_.all("restored", before.ended, killed).empty(),
                "Flink has restarted by itself");
        all_.kill(victim);
        return seconds_between(killed, after.ended);
    }

private:
    static std::filesystem::path classes() { return program("flink"); }

    void java(std::vector<std::string> words) {
        const std::string jars = classes() / "../../flink-jars/*";
        words.insert(words.begin(),
                     {"java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
                      "--add-opens=java.base/java.lang=ALL-UNNAMED",
                      "--add-opens=java.base/java.util=ALL-UNNAMED",
                      "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
                      "-Djava.io.tmpdir=" + all_.folder().string(), "-cp",
                      classes().string() + ':' + jars});
        all_.start(words, log_.path);
    }

    replicas::processes all_;
    journal log_{all_.folder()};
};

} // namespace joinery::bench::checkpoints
