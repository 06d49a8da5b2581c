// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "block_signals.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

namespace joinery::extras::detail {

/// A background thread with blocked signals, and the mutex, condition variable and stop flag for
/// its queue. The owner keeps the queue, and decides whether a stop drains or drops it.
///
/// Declare it as the last member, so that it is joined before the data that it uses is destroyed.
class task_thread {
public:
    using lock_type = std::unique_lock<std::mutex>;

    ~task_thread() { stop(); }

    /// Calls `run` in the thread, without the lock. Precondition: this is the first start.
    template <class F>
    void start(F run) {
        thread_ = std::thread([this, body = std::move(run)] {
            block_signals();
            body();
            const auto held = lock();
            has_ended_ = true;
            notify();
        });
    }
    bool is_started() const { return thread_.joinable(); }

    [[nodiscard]] lock_type lock() const { return lock_type(mutex_); }
    void notify() { changed_.notify_all(); }

    /// Each waits for `is_ready` or a stop request, and returns false if there is such a request.
    template <class Predicate>
    bool wait(lock_type& held, Predicate is_ready) {
        changed_.wait(held, [&] { return is_stopping_ || is_ready(); });
        return !is_stopping_;
    }
    template <class Duration, class Predicate>
    bool wait_for(lock_type& held, Duration timeout, Predicate is_ready) {
        changed_.wait_for(held, timeout, [&] { return is_stopping_ || is_ready(); });
        return !is_stopping_;
    }
    template <class Duration>
    bool sleep_for(lock_type& held, Duration time) {
        return wait_for(held, time, [] { return false; });
    }

    /// Needs no lock.
    bool is_stopping() const { return is_stopping_; }
    void request_stop() {
        const auto held = lock();
        is_stopping_ = true;
        notify();
    }
    /// Requests a stop and joins.
    void stop() {
        if (!is_started()) return;
        request_stop();
        thread_.join();
    }
    /// The same, but detaches the thread and returns false after the timeout.
    /// Precondition: the function given to start() shares the ownership of this object.
    bool stop_within(std::chrono::milliseconds timeout) {
        if (!is_started()) return true;
        request_stop();
        auto held = lock();
        const bool has_ended = changed_.wait_for(held, timeout, [this] { return has_ended_; });
        held.unlock();
        has_ended ? thread_.join() : thread_.detach();
        return has_ended;
    }

private:
    mutable std::mutex mutex_;
    std::condition_variable changed_;
    std::atomic<bool> is_stopping_ = false;
    bool has_ended_ = false;
    std::thread thread_;
};

} // namespace joinery::extras::detail
