// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sink_thread.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Hands the steps of a finite job to a sink, one after the other, in a sink_thread.
///
/// Invariant  is_idle() retries a step a second after its store has failed. Whatever else the sink
///            throws ends the writing, and comes out of is_idle().
template <class Step>
class step_writer {
public:
    /// `on_idle` is called in the thread when all steps are written or something went wrong.
    step_writer(std::function<void(const Step&)> sink, std::function<void()> on_idle)
        : sink_(std::move(sink)), thread_(start_sink_thread(std::move(on_idle))) {}
    /// Waits for the step that is being written, and drops the others.
    ~step_writer() { is_stopping_ = true; }

    /// Whether all steps are written.
    bool is_idle() {
        for (sink_thread::answer& each : thread_->take_answers()) {
            is_idle_ = each.key.has_value();
            if (is_idle_) continue;
            failure_ = std::move(each.failure);
            failing_from_ = clock::now();
            retry_at_ = clock::now() + std::chrono::seconds(1);
        }
        if (retry_at_ && clock::now() >= *retry_at_) write_rest();
        return is_idle_;
    }
    /// Precondition: is_idle().
    void write(std::vector<Step> steps) {
        steps_ = std::move(steps);
        written_ = 0;
        failing_from_ = clock::now() + patience;
        if (!steps_.empty()) write_rest();
    }
    /// Whether a step is being retried, or has taken very long.
    bool is_failing() const { return !is_idle_ && clock::now() >= failing_from_.load(); }
    /// Takes the message of the latest store_failure.
    std::optional<std::string> poll_failure() { return std::exchange(failure_, std::nullopt); }

private:
    using clock = std::chrono::steady_clock;
    static constexpr std::chrono::seconds patience{8};

    void write_rest() {
        is_idle_ = false;
        retry_at_.reset();
        thread_->add({}, [this] {
            for (; written_ < steps_.size() && !is_stopping_; ++written_) {
                sink_(steps_[written_]);
                failing_from_ = clock::now() + patience;
            }
            return stream::sink_key{};
        });
    }

    std::function<void(const Step&)> sink_;
    std::vector<Step> steps_; ///< unless is_idle_, only the thread uses these and written_
    std::size_t written_ = 0;
    bool is_idle_ = true;
    std::optional<clock::time_point> retry_at_;
    std::optional<std::string> failure_;
    std::atomic<clock::time_point> failing_from_;
    std::atomic<bool> is_stopping_ = false;
    std::unique_ptr<sink_thread> thread_; ///< the last member: it uses the others
};

} // namespace joinery::extras::detail
