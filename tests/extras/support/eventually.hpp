// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <stdexcept>
#include <thread>

namespace extras_test {

/// Polls until the condition holds. Returns false after the timeout.
inline bool eventually(const std::function<bool()>& holds,
                       std::chrono::milliseconds timeout = std::chrono::seconds(60),
                       std::chrono::milliseconds interval = std::chrono::milliseconds(5)) {
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    while (!holds()) {
        if (std::chrono::steady_clock::now() > deadline) return false;
        std::this_thread::sleep_for(interval);
    }
    return true;
}

/// As eventually(), but a timeout throws.
inline void wait_until(const std::function<bool()>& holds) {
    if (!eventually(holds)) throw std::logic_error("wait_until timed out");
}

} // namespace extras_test
