// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mutex>

namespace joinery::extras::detail {

/// A mutex between one loop and any number of callers. However many callers queue, the loop
/// competes with one of them, and the side that waits gets the mutex next.
class loop_mutex {
public:
    /// For callers.
    void lock() {
        callers_.lock();
        take();
    }
    void unlock() {
        held_.unlock();
        callers_.unlock();
    }

    [[nodiscard]] std::unique_lock<std::mutex> lock_for_loop() {
        take();
        return {held_, std::adopt_lock};
    }

private:
    void take() {
        const std::lock_guard first_in_line(next_);
        held_.lock();
    }

    std::mutex callers_;
    std::mutex next_;
    std::mutex held_;
};

} // namespace joinery::extras::detail
