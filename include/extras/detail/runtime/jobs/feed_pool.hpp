// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/function_ref.hpp"
#include "../../system/block_signals.hpp"
#include "feed_schedule.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Shares one turn of a host among the partitions of a job, and the partitions among threads.
///
/// A thread stays with a partition until that has no more records or the turn is over, so that its
/// state stays in the cache. Then all others get one call, and after eight turns they come first.
///
/// Invariant  a partition is in one thread at a time, and no thread runs between two turns: the
///            worker needs no lock.
/// Cost       without a backlog, no other thread is woken.
class feed_pool {
public:
    using clock = std::chrono::steady_clock;

    /// The caller is one of the `threads`. The others start when they are first needed.
    explicit feed_pool(std::size_t threads, clock::duration turn = std::chrono::milliseconds(5))
        : others_((std::max)(threads, std::size_t{1}) - 1), turn_(turn) {}
    feed_pool(const feed_pool&) = delete;
    feed_pool& operator=(const feed_pool&) = delete;
    ~feed_pool() {
        {
            const std::lock_guard held(guard_);
            is_closing_ = true;
        }
        begun_.notify_all();
        for (std::thread& each : threads_) each.join();
    }

    /// One turn. Returns whether there may be more, or throws the first thing that `feed` threw.
    bool operator()(std::size_t count, partition_feeder feed) {
        if (count == 0) return false;
        round now{feed, count, first_ % count, clock::now() + turn_};
        run(now);
        if (now.thrown) std::rethrow_exception(now.thrown);
        if (++turns_ % turns_in_front == 0) first_ = now.first + now.taken_in_time;
        return now.has_more;
    }

private:
    static constexpr std::size_t turns_in_front = 8;

    struct round {
        partition_feeder feed;
        std::size_t count;
        std::size_t first;
        clock::time_point until;
        std::atomic<std::size_t> taken = 0;
        std::atomic<std::size_t> taken_in_time = 0;
        std::atomic<bool> has_more = false;
        std::exception_ptr thrown = nullptr;
    };

    // The first partition with a backlog wakes the other threads.
    void run(round& now) {
        bool is_shared = false;
        work(now, [&] {
            if (others_ != 0 && !std::exchange(is_shared, true)) share(now);
        });
        if (!is_shared) return;
        std::unique_lock held(guard_);
        round_ = nullptr;
        ended_.wait(held, [&] { return working_ == 0; });
    }

    void share(round& now) {
        while (threads_.size() < (std::min)(others_, now.count - 1))
            threads_.emplace_back([this] { serve(); });
        {
            const std::lock_guard held(guard_);
            round_ = &now;
            ++rounds_;
        }
        begun_.notify_all();
    }

    void work(round& now, containers::function_ref<void()> on_backlog) {
        try {
            for (std::size_t i = now.taken++; i < now.count; i = now.taken++) {
                const std::size_t index = (now.first + i) % now.count;
                if (i == 0 || clock::now() < now.until) ++now.taken_in_time;
                bool has_more = now.feed(index);
                if (has_more) on_backlog();
                while (has_more && clock::now() < now.until) has_more = now.feed(index);
                if (has_more) now.has_more = true;
            }
        } catch (...) {
            const std::lock_guard held(guard_);
            if (!now.thrown) now.thrown = std::current_exception();
        }
    }

    void serve() {
        block_signals();
        std::unique_lock held(guard_);
        for (std::uint64_t served = 0;; served = rounds_) {
            begun_.wait(held, [&] { return is_closing_ || (round_ && served != rounds_); });
            if (is_closing_) return;
            round& now = *round_;
            ++working_;
            held.unlock();
            work(now, [] {});
            held.lock();
            if (--working_ == 0) ended_.notify_one();
        }
    }

    std::size_t others_;
    clock::duration turn_;
    std::size_t first_ = 0; ///< where the next turn begins
    std::size_t turns_ = 0;
    std::mutex guard_;
    std::condition_variable begun_;
    std::condition_variable ended_;
    round* round_ = nullptr; ///< while other threads may join it
    std::uint64_t rounds_ = 0;
    std::size_t working_ = 0; ///< other threads that are in it
    bool is_closing_ = false;
    std::vector<std::thread> threads_;
};

} // namespace joinery::extras::detail
