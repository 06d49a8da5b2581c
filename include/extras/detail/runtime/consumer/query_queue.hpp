// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../system/wakeup.hpp"

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Takes queries from any thread to the thread of a consumer's loop.
///
/// Invariant  each query is called exactly once: with true in the loop's thread, or with false if
///            the queue is closed or full. The loop's thread never waits for its own query.
class query_queue {
public:
    using query = std::function<void(bool may_read)>;
    static constexpr std::size_t max_queries = 1024;

    explicit query_queue(std::shared_ptr<wakeup> loop) : wakeup_(std::move(loop)) {}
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
    void answer() {
        if (!has_waiting_) return;
        for (const query& each : take(std::this_thread::get_id())) each(true);
    }
    void close() {
        for (const query& each : take({})) each(false);
    }

private:
    std::vector<query> take(std::thread::id loop_thread) {
        const std::lock_guard held(guard_);
        loop_thread_ = loop_thread;
        has_waiting_ = false;
        return std::exchange(waiting_, {});
    }

    std::shared_ptr<wakeup> wakeup_;
    std::mutex guard_;
    std::atomic<std::thread::id> loop_thread_; ///< none while the queue is closed
    std::atomic<bool> has_waiting_ = false;
    std::vector<query> waiting_;
};

} // namespace joinery::extras::detail
