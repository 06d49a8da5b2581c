// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/store.hpp"
#include "../../system/task_thread.hpp"

#include <chrono>
#include <cstddef>
#include <exception>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Hands steps to a sink, one after the other, in a thread of its own.
///
/// State      the steps that were given last, how many of them are written, what went wrong.
/// Invariant  a step whose store failed is retried every second. Whatever else the sink throws
///            ends the writing, and comes out of is_idle().
/// The destructor waits for the step that is being written, and drops the others.
template <class Step>
class step_writer {
public:
    /// `on_idle` is called in the thread when all steps are written or something went wrong.
    step_writer(std::function<void(const Step&)> sink, std::function<void()> on_idle)
        : sink_(std::move(sink)), on_idle_(std::move(on_idle)) {
        thread_.start([this] { run(); });
    }

    /// Whether all steps are written.
    bool is_idle() {
        const auto held = thread_.lock();
        if (thrown_) std::rethrow_exception(std::exchange(thrown_, nullptr));
        return written_ == steps_.size();
    }
    /// Precondition: is_idle().
    void write(std::vector<Step> steps) {
        const auto held = thread_.lock();
        steps_ = std::move(steps);
        written_ = 0;
        moved_ = clock::now();
        thread_.notify();
    }
    /// Whether a step is being retried, or has taken very long.
    bool is_failing() {
        const auto held = thread_.lock();
        return written_ < steps_.size() &&
               (has_failed_ || clock::now() >= moved_ + std::chrono::seconds(8));
    }
    /// Takes the message of the latest store_failure.
    std::optional<std::string> poll_failure() {
        const auto held = thread_.lock();
        return std::exchange(failure_, std::nullopt);
    }

private:
    using clock = std::chrono::steady_clock;

    void run() {
        auto held = thread_.lock();
        while (thread_.wait(held, [&] { return written_ < steps_.size(); })) {
            const Step& next = steps_[written_];
            held.unlock();
            const bool is_written = write(next);
            held.lock();
            has_failed_ = !is_written;
            moved_ = clock::now();
            if (is_written && ++written_ == steps_.size()) on_idle_();
            if (!is_written) thread_.sleep_for(held, pause_);
        }
    }
    bool write(const Step& next) {
        try {
            sink_(next);
            return true;
        } catch (const stream::store_failure& failed) {
            const auto held = thread_.lock();
            failure_ = failed.what();
            pause_ = std::chrono::seconds(1);
        } catch (...) {
            const auto held = thread_.lock();
            thrown_ = std::current_exception();
            pause_ = std::chrono::hours(24); // until the destructor
        }
        on_idle_();
        return false;
    }

    std::function<void(const Step&)> sink_;
    std::function<void()> on_idle_;
    std::vector<Step> steps_;
    std::size_t written_ = 0;
    clock::time_point moved_;
    bool has_failed_ = false;
    std::optional<std::string> failure_;
    std::exception_ptr thrown_;
    std::chrono::seconds pause_{1};
    task_thread thread_;
};

} // namespace joinery::extras::detail
