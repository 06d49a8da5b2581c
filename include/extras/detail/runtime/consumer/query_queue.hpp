// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../system/wakeup.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

namespace joinery::extras::detail {

/// Takes queries from any thread to the thread of a consumer's loop.
///
/// Invariant  each query is called exactly once: with true in the loop's thread, or with false if
///            the queue is closed or full. The loop's thread never waits for its own query.
class query_queue {
public:
    using query = std::function<void(bool may_read)>;
    using clock_reader = std::function<std::chrono::steady_clock::time_point()>;

    query_queue(std::shared_ptr<wakeup> loop, clock_reader read_clock)
        : wakeup_(std::move(loop)), read_clock_(std::move(read_clock)) {}
    query_queue(const query_queue&) = delete;
    query_queue& operator=(const query_queue&) = delete;
    ~query_queue() { close(); }

    void push(query next) {
        std::unique_lock held(guard_); // also keeps another thread from taking over the loop
        if (loop_thread_ == std::this_thread::get_id()) return next(true);
        if (loop_thread_ == std::thread::id() || waiting_.size() >= max_queries) return next(false);
        waiting_.push_back(std::move(next));
        has_waiting_ = true;
        held.unlock();
        wakeup_->notify();
    }

    // For the loop.
    /// Makes the calling thread the loop's.
    void open() {
        if (loop_thread_ == std::this_thread::get_id()) return;
        const std::lock_guard held(guard_);
        loop_thread_ = std::this_thread::get_id();
    }
    /// Returns whether it has left some for later, so that a flood holds up no barrier.
    bool answer() {
        if (!has_waiting_) return false;
        last_answer_ = read_clock_();
        const auto until = last_answer_ + max_slice;
        do {
            take_first()(true);
        } while (has_waiting_ && read_clock_() < until);
        return has_waiting_;
    }
    std::chrono::steady_clock::time_point last_answer() const { return last_answer_; }
    void close() {
        const std::lock_guard held(guard_);
        loop_thread_ = std::thread::id();
        has_waiting_ = false;
        for (const query& each : std::exchange(waiting_, {})) each(false);
    }

private:
    static constexpr std::size_t max_queries = 1024;
    static constexpr std::chrono::milliseconds max_slice{2};

    query take_first() {
        const std::lock_guard held(guard_);
        query first = std::move(waiting_.front());
        waiting_.pop_front();
        has_waiting_ = !waiting_.empty();
        return first;
    }

    std::shared_ptr<wakeup> wakeup_;
    clock_reader read_clock_;
    std::chrono::steady_clock::time_point last_answer_;
    std::mutex guard_;
    std::atomic<std::thread::id> loop_thread_; ///< none while the queue is closed
    std::atomic<bool> has_waiting_ = false;
    std::deque<query> waiting_;
};

} // namespace joinery::extras::detail
