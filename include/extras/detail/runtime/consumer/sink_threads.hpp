// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_step.hpp"
#include "../../connectors/sink/shared_sink.hpp"
#include "../../system/task_thread.hpp"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Performs steps, each on one of several connections to a sink, or all through a shared_sink.
///
/// Invariant  a slot always has the same connection, so that two of them never fence each other.
template <class Step>
class sink_threads {
public:
    using connection = std::function<stream::sink_key(const Step&)>;
    using answer = step_answer<Step>;

    sink_threads() = default;
    sink_threads(const sink_threads&) = delete;
    sink_threads& operator=(const sink_threads&) = delete;
    /// Drops what waits, and waits for the steps under way.
    ~sink_threads() {
        for (lane& each : lanes_) each.thread.request_stop();
    }

    void add(connection perform) {
        lane& made = lanes_.emplace_back();
        made.thread.start([this, &made, own = std::move(perform)] { serve(made, own); });
    }
    /// In place of add(). start(answer_handler) returns the sink.
    template <class Start>
    void share(Start start) {
        shared_ = start([this](std::vector<answer> answers) { queue(answers); });
    }
    /// The threads call `wake` once they have queued answers.
    void on_answer(std::function<void()> wake) {
        const std::lock_guard held(answers_guard_);
        wake_ = std::move(wake);
    }
    void assign(std::uint64_t generation, const std::vector<stream::sink_slot>& owned) {
        if (shared_) shared_->assign(generation, owned);
    }
    void push(std::vector<sized_step<Step>> steps) {
        if (shared_) return shared_->push(std::move(steps));
        for (sized_step<Step>& each : steps) {
            const auto found = lane_of_.emplace(each.step.slot, lane_of_.size() % lanes_.size());
            lane& to = lanes_[found.first->second];
            const auto held = to.thread.lock();
            to.waiting.push_back(std::move(each.step));
            to.thread.notify();
        }
    }
    void drop_waiting() {
        if (shared_) shared_->drop_waiting();
        for (lane& each : lanes_) {
            const auto held = each.thread.lock();
            each.waiting.clear();
        }
    }
    std::vector<answer> take_answers() {
        if (!has_answers_) return {};
        const std::lock_guard held(answers_guard_);
        has_answers_ = false;
        return std::exchange(answers_, {});
    }

private:
    struct lane {
        std::deque<Step> waiting;
        task_thread thread;
    };

    void serve(lane& own, const connection& perform) {
        for (auto held = own.thread.lock();
             own.thread.wait(held, [&] { return !own.waiting.empty(); }); held.lock()) {
            answer made{std::move(own.waiting.front())};
            own.waiting.pop_front();
            held.unlock();
            try {
                made.key = perform(made.step);
            } catch (...) {
                made.failure = std::current_exception();
            }
            queue(std::span(&made, 1));
        }
    }
    void queue(std::span<answer> answers) {
        const std::lock_guard held(answers_guard_);
        for (answer& each : answers) answers_.push_back(std::move(each));
        has_answers_ = true;
        if (wake_) wake_();
    }

    std::map<stream::sink_slot, std::size_t> lane_of_;
    std::function<void()> wake_;
    std::mutex answers_guard_;
    std::vector<answer> answers_;
    std::atomic<bool> has_answers_ = false;
    std::deque<lane> lanes_;
    std::unique_ptr<shared_sink<Step>> shared_;
};

} // namespace joinery::extras::detail
