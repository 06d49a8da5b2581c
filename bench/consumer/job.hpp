// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "output.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

namespace joinery::bench::consumers {

enum class side : std::uint8_t { joinery, streams };

inline const char* name_of(side which) {
    return which == side::joinery ? "Joinery" : "Kafka Streams";
}
inline std::string sibling(const std::string& name) {
    return std::filesystem::read_symlink("/proc/self/exe").string() + '_' + name;
}

struct job_options {
    int heap_megabytes = 0; ///< of each JVM
    bool loses_a_worker = false;
};

/// Two workers of one side that read an input, and the reader of their rows.
class job {
public:
    job(broker& server, side which, const input& records, const job_options& options)
        : records_(records),
          name_(server.unused_name()),
          rows_(server, name_ + "-rows", records.load.partitions) {
        const std::vector<std::string> common{server.address(), records.name, name_,
                                              records.load.uses_rocksdb ? "rocksdb" : "memory"};
        if (which == side::joinery)
            start_joinery(common, options);
        else
            start_streams(common, options);
    }
    ~job() {
        if (std::uncaught_exceptions() != 0) std::cerr << std::ifstream(log()).rdbuf();
    }

    const output& rows() const { return rows_; }

    /// Until each worker has half of the partitions, and together they have handled so many
    /// records. Returns the number that they have.
    std::uint64_t await_handled(std::uint64_t count) {
        std::uint64_t handled = 0;
        await("records", [&] {
            const std::array<status, 2> both{ask(0), ask(1)};
            handled = both[0].handled + both[1].handled;
            return both[0].has_half && both[1].has_half && handled >= count;
        });
        return handled;
    }
    /// Until the rows of all records are visible. Throws unless they are the right ones.
    void await_rows() const {
        await("rows", [&] { return rows_.size() * records_per_row >= records_.size(); });
        require(rows_.equals(records_), "the rows differ from those of a sequential program");
    }
    void kill(std::size_t worker) const { workers_.kill(worker); }

    double cpu_seconds() const { return workers_.cpu_ns() / 1e9; }
    /// The most resident memory that either worker has had.
    double peak_bytes() {
        double peak = 0;
        for (std::size_t each = 0; each < workers_.size(); ++each) {
            std::ifstream file("/proc/" + std::to_string(ask(each).process) + "/status");
            for (std::string word; file >> word && word != "VmHWM:";) {}
            double kibibytes = 0;
            file >> kibibytes;
            peak = (std::max)(peak, 1024 * kibibytes);
        }
        return peak;
    }

private:
    /// A worker answers each line of its input with these.
    struct status {
        pid_t process = 0;
        std::uint64_t handled = 0;
        bool has_half = false;
    };

    status ask(std::size_t worker) {
        workers_[worker].send("\n");
        status answer;
        std::istringstream(workers_[worker].line()) >> answer.process >> answer.handled >>
            answer.has_half;
        return answer;
    }
    // Seldom, since the answers count as the workers' CPU time.
    static void await(const std::string& what, auto holds) {
        for (const double end = now() + 1800; !holds();) {
            require(now() < end, "timeout: " + what);
            std::this_thread::sleep_for(std::chrono::milliseconds(200));
        }
    }
    std::string log() const { return workers_.folder() / "log"; }

    void start_joinery(const std::vector<std::string>& common, const job_options& options) {
        const auto ports = replicas::free_ports(SOCK_DGRAM, 2);
        const auto address = [&](std::size_t of) {
            return "127.0.0.1:" + std::to_string(ports[of]);
        };
        for (std::size_t each = 0; each < 2; ++each) {
            std::vector<std::string> words{sibling("worker")};
            words.insert(words.end(), common.begin(), common.end());
            words.insert(words.end(), {workers_.folder(), 'w' + std::to_string(each), address(each),
                                       address(1 - each), options.loses_a_worker ? "1" : "2"});
            workers_.start(words, log());
            ask(each); // so that the first one leads
        }
    }
    void start_streams(const std::vector<std::string>& common, const job_options& options) {
        const std::string classes = sibling("streams");
        const std::string heap = std::to_string(options.heap_megabytes) + 'm';
        for (std::size_t each = 0; each < 2; ++each) {
            std::vector<std::string> words{"java",
                                           "-Xms" + heap,
                                           "-Xmx" + heap,
                                           "-XX:+UseSerialGC",
                                           "-XX:-UsePerfData",
                                           "-XX:+ExitOnOutOfMemoryError",
                                           "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                                           "-Djava.io.tmpdir=" + workers_.folder().string(),
                                           "-cp",
                                           classes + ':' + classes + "/../../streams-jars/*",
                                           "Counts"};
            words.insert(words.end(), common.begin(), common.end());
            words.insert(words.end(), {workers_.folder() / ('w' + std::to_string(each)),
                                       std::to_string(records_.load.partitions)});
            // The victim's open transaction hides all later rows until it has timed out.
            if (options.loses_a_worker)
                words.insert(words.end(),
                             {"session.timeout.ms=6000", "transaction.timeout.ms=6000"});
            workers_.start(words, log());
        }
    }

    const input& records_;
    std::string name_;
    output rows_;
    replicas::processes workers_;
};

} // namespace joinery::bench::consumers
