// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_step.hpp"
#include "../../../../stream/store.hpp"
#include "../../system/task_thread.hpp"
#include "sink_thread.hpp"

#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

class queued_sink_thread final : public sink_thread {
public:
    explicit queued_sink_thread(std::function<void()> on_answer)
        : on_answer_(std::move(on_answer)) {
        thread_.start([this] { run(); });
    }

    void add(stream::sink_slot slot, std::function<stream::sink_key()> perform) override {
        const auto held = thread_.lock();
        waiting_.emplace_back(slot, std::move(perform));
        thread_.notify();
    }
    std::vector<answer> take_answers() override {
        const auto held = thread_.lock();
        if (thrown_) std::rethrow_exception(thrown_);
        return std::exchange(answers_, {});
    }

private:
    void run() {
        auto held = thread_.lock();
        while (!thrown_ && thread_.wait(held, [&] { return !waiting_.empty(); })) {
            answer made{waiting_.front().first, {}, {}};
            const auto perform = std::move(waiting_.front().second);
            waiting_.pop_front();
            held.unlock();
            std::exception_ptr thrown;
            try {
                made.key = perform();
            } catch (const stream::store_failure& failed) {
                made.failure = failed.what();
            } catch (...) {
                thrown = std::current_exception();
            }
            held.lock();
            thrown_ = thrown;
            answers_.push_back(std::move(made));
            on_answer_();
        }
    }

    std::function<void()> on_answer_;
    std::deque<std::pair<stream::sink_slot, std::function<stream::sink_key()>>> waiting_;
    std::vector<answer> answers_;
    std::exception_ptr thrown_;
    task_thread thread_;
};

template <class>
std::unique_ptr<sink_thread> start_sink_thread(std::function<void()> on_answer) {
    return std::make_unique<queued_sink_thread>(std::move(on_answer));
}

} // namespace joinery::extras::detail
