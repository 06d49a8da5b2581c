// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <exception>
#include <mutex>

namespace joinery::extras::detail {

/// The state of a host_thread's loop. Other threads can wait for it to change.
class lifecycle {
public:
    struct stage {
        bool has_started = false;
        bool is_caught_up = false;
        bool has_ended = false;
        int signal = 0; ///< the one that asked the program to end
        std::exception_ptr failure;
    };

    /// Calls f(stage&).
    template <class F>
    void change(F f) {
        const std::lock_guard held(guard_);
        f(now_);
        changed_.notify_all();
    }
    /// Waits until holds(stage), the end of the loop or the deadline. Throws what has ended the
    /// loop.
    template <class Condition>
    stage wait(std::chrono::steady_clock::time_point deadline, Condition holds) const {
        std::unique_lock held(guard_);
        changed_.wait_until(held, deadline, [&] { return now_.has_ended || holds(now_); });
        if (now_.failure) std::rethrow_exception(now_.failure);
        return now_;
    }
    bool has_ended() const {
        const std::lock_guard held(guard_);
        return now_.has_ended;
    }

private:
    mutable std::mutex guard_;
    mutable std::condition_variable changed_;
    stage now_;
};

} // namespace joinery::extras::detail
