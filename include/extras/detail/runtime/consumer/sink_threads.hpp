// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_step.hpp"
#include "../../system/task_thread.hpp"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Performs steps, each on one of several connections to a sink.
///
/// Invariant  a slot always has the same connection, so that two of them never fence each other.
template <class Step>
class sink_threads {
public:
    using connection = std::function<stream::sink_key(const Step&)>;
    struct answer {
        Step step;
        stream::sink_key key = {};
        std::exception_ptr failure = {};
    };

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
    /// The threads call `wake` once they have queued answers. Precondition: no step was pushed yet.
    void on_answer(std::function<void()> wake) { wake_ = std::move(wake); }
    void push(Step next) {
        lane& to =
            lanes_[lane_of_.emplace(next.slot, lane_of_.size() % lanes_.size()).first->second];
        const auto held = to.thread.lock();
        to.waiting.push_back(std::move(next));
        to.thread.notify();
    }
    void drop_waiting() {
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
            {
                const std::lock_guard answering(answers_guard_);
                answers_.push_back(std::move(made));
                has_answers_ = true;
            }
            if (wake_) wake_();
        }
    }

    std::map<stream::sink_slot, std::size_t> lane_of_;
    std::function<void()> wake_;
    std::mutex answers_guard_;
    std::vector<answer> answers_;
    std::atomic<bool> has_answers_ = false;
    std::deque<lane> lanes_;
};

} // namespace joinery::extras::detail
