// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "format.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::bench::consumers {

/// A thread that queries one key after another at a fixed rate, and times the answers.
class query_load {
public:
    /// Waits for the answer, and returns whether that has a value. It has none for a key of the
    /// other worker.
    using query = std::function<bool(const std::string& key)>;

    explicit query_load(query ask) : thread_([this, ask = std::move(ask)] { run(ask); }) {}
    query_load(const query_load&) = delete;
    query_load& operator=(const query_load&) = delete;
    ~query_load() { stop(); }

    /// Returns the median seconds of the answers with a value, or 0 if there were none.
    double finish() {
        stop();
        std::ranges::sort(delays_);
        return delays_.empty() ? 0 : delays_[delays_.size() / 2].count();
    }

private:
    using clock = std::chrono::steady_clock;
    /// No multiple of the producer's or the loop's periods, so that queries meet all their phases.
    static constexpr std::chrono::microseconds period{4'700};

    void run(const query& ask) {
        clock::time_point due = clock::now();
        for (std::uint64_t index = 0; !is_stopping_; ++index, due += period) {
            const std::string key = key_of(index);
            // A query that a slow answer has held up counts from when it was due.
            const bool is_overdue = clock::now() > due;
            std::this_thread::sleep_until(due);
            const clock::time_point began = is_overdue ? due : clock::now();
            if (ask(key)) delays_.emplace_back(clock::now() - began);
        }
    }
    void stop() {
        is_stopping_ = true;
        if (thread_.joinable()) thread_.join();
    }

    std::vector<std::chrono::duration<double>> delays_;
    std::atomic<bool> is_stopping_ = false;
    std::thread thread_;
};

} // namespace joinery::bench::consumers
