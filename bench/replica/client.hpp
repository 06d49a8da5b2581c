// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <thread>
#include <vector>

// The client of both sides. It makes a batch of writes, waits until all are acknowledged, and
// makes the next.
namespace joinery::bench::replicas {

inline std::uint64_t ns_of(clockid_t clock = CLOCK_MONOTONIC) {
    timespec now{};
    ::clock_gettime(clock, &now);
    return static_cast<std::uint64_t>(now.tv_sec) * 1'000'000'000 +
           static_cast<std::uint64_t>(now.tv_nsec);
}

inline std::uint64_t percentile(std::vector<std::uint64_t> all, std::size_t percent) {
    std::sort(all.begin(), all.end());
    return all.empty() ? 0 : all[all.size() * percent / 100];
}

/// Who has a write before it is acknowledged. Redis has `WAIT 1` for both kinds of majority.
enum class level : std::uint8_t { here, majority, majority_stored };

/// The writes [first, first + count) of the workload, `flight` at a time.
struct batches {
    level whom = level::here;
    std::uint64_t first = 0;
    std::uint64_t count = 0;
    std::uint64_t flight = 1;
};

/// Calls write(level, first, count) for each batch: the median time of one, in nanoseconds.
template <class Write>
std::uint64_t median_batch(const batches& all, Write write) {
    std::vector<std::uint64_t> times;
    for (std::uint64_t done = 0; done < all.count; done += all.flight) {
        const std::uint64_t began = ns_of();
        write(all.whom, all.first + done, std::min(all.flight, all.count - done));
        times.push_back(ns_of() - began);
    }
    return percentile(times, 50);
}

/// Calls read(number), with pauses of 200 µs, while another thread writes: the p99 of its time.
template <class Write, class Read>
std::uint64_t p99_read(const batches& all, Write write, Read read) {
    std::atomic<bool> writes = true;
    const std::jthread writer([&] {
        median_batch(all, write);
        writes = false;
    });
    std::vector<std::uint64_t> times;
    while (writes) {
        std::this_thread::sleep_for(std::chrono::microseconds(200));
        const std::uint64_t began = ns_of();
        read(all.first + times.size());
        times.push_back(ns_of() - began);
    }
    return percentile(times, 99);
}

} // namespace joinery::bench::replicas
