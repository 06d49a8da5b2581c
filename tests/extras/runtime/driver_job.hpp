// SPDX-License-Identifier: Apache-2.0
#pragma once

// What the tests on a consumer_driver share.

#include <extras/consumer_driver.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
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

/// The messages of this event, one after the other.
std::string logged(auto& driver, const std::string& event) {
    std::string all;
    for (const extras::log_record& each : driver.log())
        if (each.event == event) all += each.message + '\n';
    return all;
}

/// One partition, which a test can replace or make unreadable.
struct unreliable_topic {
    lines records;
    std::uint64_t next = 0;
    bool is_failing = false, is_confirmed = true;
    std::optional<std::string> warning = {};

    static std::uint32_t partitions() { return 1; }
    static bool ended(std::uint32_t) { return false; }
    void seek(std::uint32_t, std::uint64_t offset) { next = offset; }
    bool caught_up(std::uint32_t) const { return is_confirmed && next >= records.size(); }
    std::optional<std::string> poll_warning(std::uint32_t) { return std::exchange(warning, {}); }
    std::optional<stream::message> poll_message(std::uint32_t) {
        if (is_failing) throw stream::source_failure("no such topic");
        if (next >= records.size()) return std::nullopt;
        const std::uint64_t offset = next++;
        return stream::message{offset, records[offset]};
    }
};

} // namespace driver_test
