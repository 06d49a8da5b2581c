// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "output.hpp"
#include "workers.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace joinery::bench::consumers {

/// Kafka Streams in these JVMs, or Joinery if there are none.
struct side {
    jvm_pair* jvms = nullptr;

    static constexpr const char *our_name = "Joinery", *their_name = "Kafka Streams";
    const char* name() const { return jvms != nullptr ? their_name : our_name; }
};

/// Which struct of totals.hpp our job keeps in job-wide windows.
enum class window_fields : std::uint8_t { none = 0, two = 2, four = 4 };

struct job_options {
    int interval_ms = 1000;
    bool loses_a_worker = false;
    window_fields fields = window_fields::none;
};

/// Two workers of one side that read an input, and the reader of their rows.
class job {
public:
    job(broker& server, side which, const input& records, const job_options& options = {})
        : records_(records),
          fields_(options.fields),
          name_(server.unused_name()),
          rows_(server, name_ + "-rows", records.load.partitions),
          workers_(which.jvms != nullptr ? *which.jvms : our_workers_.emplace()) {
        if (fields_ != window_fields::none) windows_.emplace(server, name_ + "-windows", 1);
        const std::vector<std::string> common{server.address(),
                                              records.name,
                                              name_,
                                              records.load.uses_rocksdb ? "rocksdb" : "memory",
                                              records.load.changes_keys ? "serial" : "key",
                                              std::to_string(options.interval_ms)};
        if (our_workers_)
            start_joinery(common, options);
        else
            start_streams(common, options);
    }

    const output& rows() const { return rows_; }
    const output& windows() const { return windows_.value(); }
    const worker_pair& workers() const { return workers_; }
    worker_pair& workers() { return workers_; }

    /// Until each worker has half of the partitions, and together they have handled so many
    /// records. Returns the number that they have.
    std::uint64_t await_handled(std::uint64_t count) {
        std::uint64_t handled = 0;
        await("records", [&] {
            const std::array both{workers_.ask(0), workers_.ask(1)};
            handled = both[0].handled + both[1].handled;
            return both[0].has_half && both[1].has_half && handled >= count;
        });
        return handled;
    }
    /// Until the rows of all records are visible. Throws unless they are the right ones.
    void await_rows() {
        await("rows", [&] { return has_all_rows(); });
        require(rows_.equals(records_), "the rows differ from those of a sequential program");
    }
    /// Until all rows and closed windows are visible. It does not check them, which takes time.
    void await_output() {
        await("output", [&] {
            return has_all_rows() && (!windows_ || windows().size() >= records_.windows().size());
        });
    }
    /// Checks the rows and windows, and frees the JVMs for another job.
    void finish() {
        await_output();
        await_rows();
        if (windows_) check_windows();
        for (std::size_t each = 0; each < 2 && !our_workers_; ++each) workers_.ask(each, "stop");
    }

private:
    // Seldom, since the answers count as the workers' CPU time.
    static void await(const std::string& what, auto holds) {
        for (const double end = now() + 1800; !holds();) {
            require(now() < end, "timeout: " + what);
            std::this_thread::sleep_for(std::chrono::milliseconds(200));
        }
    }

    bool has_all_rows() const { return rows_.size() * records_per_row >= records_.size(); }
    void check_windows() const {
        std::vector<std::string> expected;
        for (const expected_windows::window& each : records_.windows())
            expected.push_back(fields_ == window_fields::two ? each.two_field_row
                                                             : each.four_field_row);
        require(windows().equals(expected), "the windows differ from a sequential program's");
    }

    void start_joinery(const std::vector<std::string>& common, const job_options& options) {
        const auto ports = replicas::free_ports(SOCK_DGRAM, 2);
        const auto address = [&](std::size_t of) {
            return "127.0.0.1:" + std::to_string(ports[of]);
        };
        for (std::size_t each = 0; each < 2; ++each) {
            std::vector<std::string> words{sibling("worker")};
            words.insert(words.end(), common.begin(), common.end());
            words.insert(words.end(), {workers_.folder(), 'w' + std::to_string(each), address(each),
                                       address(1 - each), options.loses_a_worker ? "1" : "2",
                                       std::to_string(static_cast<int>(fields_)),
                                       std::to_string(records_.load.window_ms)});
            workers_.start(words);
        }
    }
    void start_streams(const std::vector<std::string>& common, const job_options& options) {
        for (std::size_t each = 0; each < 2; ++each) {
            std::string command = "start";
            for (const std::string& word : common) command += '\t' + word;
            command += '\t' + (workers_.folder() / ('w' + std::to_string(each))).string();
            command += '\t' + std::to_string(records_.load.partitions);
            // The victim's open transaction hides all later rows until it has timed out.
            if (options.loses_a_worker)
                command += "\tsession.timeout.ms=6000\ttransaction.timeout.ms=6000";
            workers_.ask(each, command);
        }
    }

    const input& records_;
    window_fields fields_;
    std::string name_;
    output rows_;
    std::optional<output> windows_;
    std::optional<worker_pair> our_workers_;
    worker_pair& workers_;
};

} // namespace joinery::bench::consumers
