// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_step.hpp"
#include "../../../../stream/store.hpp"
#include "../../system/block_signals.hpp"
#include "sink_thread.hpp"

#include <condition_variable>
#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

class queued_sink_thread final : public sink_thread {
public:
    explicit queued_sink_thread(std::function<void()> on_answer)
        : on_answer_(std::move(on_answer)), thread_([this] { run(); }) {}
    ~queued_sink_thread() override {
        {
            const std::lock_guard held(guard_);
            is_closing_ = true;
        }
        changed_.notify_all();
        thread_.join();
    }

    void add(stream::sink_slot slot, std::function<stream::sink_key()> perform) override {
        const std::lock_guard held(guard_);
        waiting_.emplace_back(slot, std::move(perform));
        changed_.notify_all();
    }
    std::vector<answer> take_answers() override {
        const std::lock_guard held(guard_);
        if (thrown_) std::rethrow_exception(thrown_);
        return std::exchange(answers_, {});
    }

private:
    void run() {
        block_signals();
        std::unique_lock held(guard_);
        while (!thrown_) {
            changed_.wait(held, [&] { return is_closing_ || !waiting_.empty(); });
            if (is_closing_) return;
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
    std::mutex guard_;
    std::condition_variable changed_;
    std::deque<std::pair<stream::sink_slot, std::function<stream::sink_key()>>> waiting_;
    std::vector<answer> answers_;
    std::exception_ptr thrown_;
    bool is_closing_ = false;
    std::thread thread_; ///< the last member: it uses the others
};

template <class>
std::unique_ptr<sink_thread> start_sink_thread(std::function<void()> on_answer) {
    return std::make_unique<queued_sink_thread>(std::move(on_answer));
}

} // namespace joinery::extras::detail
