// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/column.hpp"
#include "../../../../gossip/replica.hpp"
#include "../../../../gossip/watch_handle.hpp"
#include "reentry.hpp"

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

namespace joinery::extras::detail {

/// The thread of one watch or on_change callback.
///
/// Invariant  only its steps touch the replica, so a handle may cancel it at any time.
class watch_thread final : public gossip::detail::subscription {
public:
    /// `replica` is its key for reentry.
    explicit watch_thread(const void* replica) : replica_(replica) {}

    /// Calls step() until it returns false, and again after each wake().
    void start(std::function<bool()> step) {
        thread_ = std::thread([this, step = std::move(step)]() mutable {
            id_ = std::this_thread::get_id();
            for (bool is_last = false; !is_last;) {
                is_last = wait();
                while (!is_cancelled_ && step()) {}
            }
            step = nullptr;
            raise_flag(is_done_);
        });
    }
    void wake() { raise_flag(is_woken_); }
    /// It ends once it has delivered what is left.
    void finish() { raise_flag(is_finishing_); }
    void join() { thread_.join(); }
    bool is_done() const { return is_done_; }

    void cancel() noexcept override {
        raise_flag(is_cancelled_);
        if (id_.load() == std::this_thread::get_id()) return;
        if (reentry::of(replica_) != reentry::in::nothing) return; // the step may need that lock
        std::unique_lock held(guard_);
        changed_.wait(held, [this] { return is_done(); });
    }
    bool is_active() const override { return !is_cancelled_ && !is_done_; }

private:
    void raise_flag(std::atomic<bool>& flag) {
        const std::lock_guard held(guard_);
        flag = true;
        changed_.notify_all();
    }
    /// True if no wake() is to follow.
    bool wait() {
        std::unique_lock held(guard_);
        changed_.wait(
            held, [this] { return is_woken_.exchange(false) || is_finishing_ || is_cancelled_; });
        return is_finishing_ || is_cancelled_;
    }

    const void* replica_;
    std::mutex guard_;
    std::condition_variable changed_;
    std::atomic<bool> is_woken_ = true;
    std::atomic<bool> is_finishing_ = false;
    std::atomic<bool> is_cancelled_ = false;
    std::atomic<bool> is_done_ = false;
    std::atomic<std::thread::id> id_;
    std::thread thread_;
};

/// A backlog that wakes its thread at the end of the loop's turn.
template <class State, class Select>
class waking_backlog final : public gossip::detail::backlog<State, Select> {
public:
    waking_backlog(Select select, std::size_t room, std::weak_ptr<watch_thread> thread)
        : waking_backlog::backlog(std::move(select), room), thread_(std::move(thread)) {}

    bool poll(const State&) override {
        if (const auto thread = thread_.lock(); thread && this->has_news()) thread->wake();
        return false;
    }
    bool has_ended() const override {
        const auto thread = thread_.lock();
        return !thread || !thread->is_active();
    }

private:
    std::weak_ptr<watch_thread> thread_;
};

/// The watch threads of a replica. Those that are done are joined when the next one starts.
class watch_threads {
public:
    void start(const std::shared_ptr<watch_thread>& one, std::function<bool()> step) {
        const std::lock_guard held(guard_);
        all_.erase_if([](const auto& each) {
            if (!each->is_done()) return false;
            each->join();
            return true;
        });
        all_.reserve(all_.size() + 1);
        if (is_finishing_) one->finish();
        one->start(std::move(step));
        all_.push_back(one);
    }
    /// The state will not change again.
    void finish() {
        const std::lock_guard held(guard_);
        is_finishing_ = true;
        for (const auto& each : all_) each->finish();
    }
    /// False if there were none. Precondition: finish() was called.
    bool join() {
        std::unique_lock held(guard_);
        const auto running = std::exchange(all_, {});
        held.unlock();
        for (const auto& each : running) each->join();
        return !running.empty();
    }

private:
    std::mutex guard_;
    containers::column<std::shared_ptr<watch_thread>> all_;
    bool is_finishing_ = false;
};

} // namespace joinery::extras::detail
