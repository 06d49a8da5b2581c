// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <testing/key_value_suite.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <cstdlib>
#include <functional>
#include <latch>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace extras_test {

inline void run_together(const std::vector<std::function<void()>>& tasks) {
    std::latch start(static_cast<std::ptrdiff_t>(tasks.size()));
    std::vector<std::thread> threads;
    threads.reserve(tasks.size());
    for (const auto& task : tasks)
        threads.emplace_back([&start, &task] {
            start.arrive_and_wait();
            task();
        });
    for (std::thread& each : threads) each.join();
}

/// Scenarios 1 and 2, with real time and threads. JOINERY_OPERATIONS=10000 makes a long run.
inline void passes_key_value_suite(joinery::testing::key_value_suite::opener open,
                                   joinery::testing::key_value_suite_options options = {}) {
    options.pass_time = [](std::chrono::milliseconds time) { std::this_thread::sleep_for(time); };
    options.run_together = run_together;
    if (const char* const given = std::getenv("JOINERY_OPERATIONS"))
        options.operations = std::stoul(given);
    MESSAGE(options.operations << " operations of seed " << options.seed);
    for (const auto& broken : joinery::testing::check_key_value(std::move(open), options))
        FAIL_CHECK(broken);
}

} // namespace extras_test
