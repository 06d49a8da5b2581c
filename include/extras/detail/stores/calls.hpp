// SPDX-License-Identifier: Apache-2.0
#pragma once

// What the wrappers of a storage::key_value share.

#include "../../../storage/key_value.hpp"

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <string>

namespace joinery::extras::detail {

inline constexpr std::chrono::milliseconds longest_wait = std::chrono::days(365); // no overflow

inline void check_time(const std::string& option, std::chrono::milliseconds time) {
    if (time.count() < 1 || time > longest_wait)
        throw std::invalid_argument(option + " is 1 ms to a year");
}

/// The end of a call's timeout.
class call_deadline {
public:
    explicit call_deadline(std::chrono::milliseconds timeout)
        : end_(std::chrono::steady_clock::now() + std::clamp(timeout, {}, longest_wait)) {}

    std::chrono::milliseconds left() const {
        const auto rest = end_ - std::chrono::steady_clock::now();
        return (std::max)(std::chrono::ceil<std::chrono::milliseconds>(rest), {});
    }

private:
    std::chrono::steady_clock::time_point end_;
};

template <class Result>
Result unavailable_result(const std::string& reason) {
    Result made;
    made.outcome = storage::outcome::unavailable;
    made.reason = reason;
    return made;
}

} // namespace joinery::extras::detail
