// SPDX-License-Identifier: Apache-2.0
#pragma once

// What the tests on a consumer_driver share.

#include <extras/consumer_driver.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

namespace driver_test {

using namespace joinery;
using namespace std::chrono_literals;
using extras::consumer_record;
using stream::timestamp;
using lines = std::vector<std::string>;

inline constexpr timestamp noon = std::chrono::sys_days(std::chrono::January / 1 / 2026) + 12h;

/// Seconds since noon.
inline std::string text_of(timestamp time) { return std::to_string((time - noon) / 1s); }

/// Takes the rows that have come since the last call.
lines take_rows(auto& driver) { return std::exchange(driver.rows(), {}); }

bool has_logged(auto& driver, const std::string& event) {
    return std::ranges::count(driver.log(), event, &extras::log_record::event) != 0;
}

} // namespace driver_test
