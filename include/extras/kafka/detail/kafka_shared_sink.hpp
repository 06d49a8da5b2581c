// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/live_step.hpp"
#include "../../detail/connectors/sink/shared_sink.hpp"
#include "../../detail/system/task_thread.hpp"
#include "kafka_lane.hpp"
#include "kafka_planner.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Runs a kafka_planner with a thread for each lane.
template <class Step>
class kafka_shared_sink final : public shared_sink<Step> {
    using planner = kafka_planner<Step>;
    using answer_handler = typename shared_sink<Step>::answer_handler;

public:
    /// One thread makes the shared transactions, and `connections` others do the rest.
    template <class Write>
    kafka_shared_sink(std::unique_ptr<kafka_lane_context> context, std::size_t connections,
                      std::chrono::milliseconds backoff, const Write& write,
                      answer_handler on_answers)
        : context_(std::move(context)),
          on_answers_(std::move(on_answers)),
          planner_(connections + 1, backoff) {
        try {
            for (std::size_t index = 0; index <= connections; ++index)
                threads_.emplace_back().start(
                    [this, index, copy = std::make_shared<Write>(write)] { serve(index, *copy); });
        } catch (...) {
            request_stop();
            throw;
        }
    }
    ~kafka_shared_sink() override { request_stop(); }

    void assign(std::uint64_t generation, const std::vector<stream::sink_slot>& owned) override {
        if (!owned.empty()) context_->last_partition = std::ranges::max(owned).index();
        const std::lock_guard held(guard_);
        planner_.assign(generation, owned);
        wake_lanes();
    }
    void push(std::vector<sized_step<Step>> steps) override {
        std::unique_lock held(guard_);
        for (sized_step<Step>& each : steps) planner_.push(std::move(each), now());
        wake_lanes();
        hand_out_answers(held);
    }
    void drop_waiting() override {
        const std::lock_guard held(guard_);
        planner_.drop_waiting();
    }

private:
    static std::chrono::milliseconds now() {
        return std::chrono::floor<std::chrono::milliseconds>(
            std::chrono::steady_clock::now().time_since_epoch());
    }

    template <class Write>
    void serve(std::size_t index, Write& write) {
        const bool is_shared = index == planner::shared_lane;
        kafka_lane lane(*context_, is_shared);
        for (std::unique_lock held(guard_);;) {
            const std::optional<kafka_operation> next = planner_.next(index);
            if (!next) {
                if (is_stopping_) return;
                (is_shared ? has_shared_task_ : has_other_task_).wait(held);
                continue;
            }
            held.unlock();
            kafka_outcome outcome = lane.perform(*next, planner_.steps(index), write);
            held.lock();
            planner_.done(index, std::move(outcome), now());
            if (planner_.steps(index).empty()) wake_lanes();
            hand_out_answers(held);
        }
    }
    void wake_lanes() {
        if (planner_.has_task(planner::shared_lane)) has_shared_task_.notify_one();
        if (planner_.has_task(planner::shared_lane + 1)) has_other_task_.notify_all();
    }
    void hand_out_answers(std::unique_lock<std::mutex>& held) {
        std::vector<step_answer<Step>> answers = planner_.take_answers();
        if (answers.empty()) return;
        held.unlock();
        on_answers_(std::move(answers));
        held.lock();
    }
    void request_stop() {
        const std::lock_guard held(guard_);
        is_stopping_ = true;
        planner_.drop_waiting();
        has_shared_task_.notify_all();
        has_other_task_.notify_all();
    }

    std::unique_ptr<kafka_lane_context> context_;
    answer_handler on_answers_;
    std::mutex guard_; ///< of the planner and is_stopping_
    std::condition_variable has_shared_task_, has_other_task_;
    planner planner_;
    bool is_stopping_ = false;
    std::deque<task_thread> threads_;
};

} // namespace joinery::extras::detail
