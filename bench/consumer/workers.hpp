// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "broker.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::bench::consumers {

inline std::string sibling(const std::string& name) {
    return std::filesystem::read_symlink("/proc/self/exe").string() + '_' + name;
}

/// The two processes of one side. Each answers a line of its input with its id and its status.
class worker_pair {
public:
    struct status {
        std::uint64_t handled = 0;
        bool has_half = false;  ///< of the partitions
        double query_delay = 0; ///< the median in seconds, in our answer to "end queries"
    };

    worker_pair() = default;
    worker_pair(const worker_pair&) = delete;
    worker_pair& operator=(const worker_pair&) = delete;
    ~worker_pair() {
        if (std::uncaught_exceptions() != 0) std::cerr << std::ifstream(folder() / "log").rdbuf();
    }

    const std::filesystem::path& folder() const { return processes_.folder(); }
    void start(const std::vector<std::string>& words) {
        processes_.start(words, folder() / "log");
        ask(processes_.size() - 1);
    }
    status ask(std::size_t worker, const std::string& command = {}) {
        processes_[worker].send(command + '\n');
        status answer;
        std::istringstream(processes_[worker].line()) >> ids_.at(worker) >> answer.handled >>
            answer.has_half >> answer.query_delay;
        return answer;
    }
    void kill(std::size_t worker) const { processes_.kill(worker); }

    double cpu_seconds() const { return processes_.cpu_ns() / 1e9; }
    double thread_seconds(std::string_view name) const {
        return thread_seconds_of(ids_[0], name) + thread_seconds_of(ids_[1], name);
    }
    /// The most resident memory that either has had.
    double peak_bytes() const { return processes_.peak_resident(); }

private:
    replicas::processes processes_;
    std::array<pid_t, 2> ids_{};
};

inline std::vector<std::string> java_command(const std::string& main_class, int heap_megabytes,
                                             const std::filesystem::path& folder) {
    const std::string classes = sibling("streams");
    const std::string heap = std::to_string(heap_megabytes) + 'm';
    return std::vector<std::string>(
        {"java", "-Xms" + heap, "-Xmx" + heap, "-XX:+UseSerialGC",
         "-XX:-UseDynamicNumberOfCompilerThreads", "-XX:-UsePerfData",
         "-XX:+ExitOnOutOfMemoryError", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
         "-Djava.io.tmpdir=" + folder.string(), "-cp",
         classes + ':' + classes + "/../../streams-jars/*", main_class});
}

/// They run one job of Kafka Streams after another, so that their code stays compiled.
class jvm_pair : public worker_pair {
public:
    explicit jvm_pair(int heap_megabytes) {
        for (int each = 0; each < 2; ++each)
            start(java_command("Counts", heap_megabytes, folder()));
    }
};

} // namespace joinery::bench::consumers
