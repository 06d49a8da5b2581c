// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/store.hpp"
#include "../../system/block_signals.hpp"

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <exception>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Hands steps to a sink, one after the other, in a thread of its own.
///
/// State      the steps that were given last, how many of them are written, what went wrong.
/// Invariant  a step whose store failed is tried again every second. Whatever else the sink throws
///            ends the writing, and comes out of is_idle().
template <class Step>
class step_writer {
public:
    /// `on_idle` is called in the thread when all steps are written or something went wrong.
    step_writer(std::function<void(const Step&)> sink, std::function<void()> on_idle)
        : sink_(std::move(sink)), on_idle_(std::move(on_idle)), thread_([this] { run(); }) {}
    step_writer(const step_writer&) = delete;
    step_writer& operator=(const step_writer&) = delete;
    /// Waits for the step that is being written; the others are dropped.
    ~step_writer() {
        {
            const std::lock_guard held(guard_);
            is_closing_ = true;
            changed_.notify_all();
        }
        thread_.join();
    }

    /// Whether all steps are written.
    bool is_idle() {
        const std::lock_guard held(guard_);
        if (thrown_) std::rethrow_exception(std::exchange(thrown_, nullptr));
        return written_ == steps_.size();
    }
    /// Precondition: is_idle().
    void write(std::vector<Step> steps) {
        const std::lock_guard held(guard_);
        steps_ = std::move(steps);
        written_ = 0;
        moved_ = clock::now();
        changed_.notify_all();
    }
    /// Whether a step is being retried, or has taken very long.
    bool is_failing() {
        const std::lock_guard held(guard_);
        return written_ < steps_.size() &&
               (has_failed_ || clock::now() >= moved_ + std::chrono::seconds(8));
    }
    /// Why a store does not take a step, once.
    std::optional<std::string> poll_failure() {
        const std::lock_guard held(guard_);
        return std::exchange(failure_, std::nullopt);
    }

private:
    using clock = std::chrono::steady_clock;

    void run() {
        block_signals();
        std::unique_lock held(guard_);
        for (;;) {
            changed_.wait(held, [&] { return is_closing_ || written_ < steps_.size(); });
            if (is_closing_) return;
            const Step& next = steps_[written_];
            held.unlock();
            const bool is_written = write(next);
            held.lock();
            has_failed_ = !is_written;
            moved_ = clock::now();
            if (is_written && ++written_ == steps_.size()) on_idle_();
            if (!is_written) changed_.wait_for(held, pause_, [&] { return is_closing_; });
        }
    }
    bool write(const Step& next) {
        try {
            sink_(next);
            return true;
        } catch (const stream::store_failure& failed) {
            const std::lock_guard held(guard_);
            failure_ = failed.what();
            pause_ = std::chrono::seconds(1);
        } catch (...) {
            const std::lock_guard held(guard_);
            thrown_ = std::current_exception();
            pause_ = std::chrono::hours(24); // until the writer goes
        }
        on_idle_();
        return false;
    }

    std::function<void(const Step&)> sink_;
    std::function<void()> on_idle_;
    std::mutex guard_;
    std::condition_variable changed_;
    std::vector<Step> steps_;
    std::size_t written_ = 0;
    clock::time_point moved_;
    bool has_failed_ = false;
    std::optional<std::string> failure_;
    std::exception_ptr thrown_;
    std::chrono::seconds pause_{1};
    bool is_closing_ = false;
    std::thread thread_; ///< the last member: it uses the others
};

} // namespace joinery::extras::detail
