// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/checkpoint_request.hpp"
#include "../../system/task_thread.hpp"

#include <array>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>

namespace joinery::extras::detail {

/// Performs the requests of a checkpointer. The first connection serves the head alone; the others
/// share one queue, which the checkpointer keeps short.
class store_threads {
public:
    using request = stream::checkpoint_request;
    static constexpr std::size_t max_connections = 9;

    /// wake() is called for each answer, but not after the destructor has begun.
    explicit store_threads(std::function<void()> wake) { its_->wake = std::move(wake); }
    store_threads(const store_threads&) = delete;
    store_threads& operator=(const store_threads&) = delete;
    /// Drops what waits. A store cannot be interrupted, so a thread that hangs in it is detached.
    ~store_threads() {
        {
            const std::lock_guard held(its_->guard);
            its_->wake = nullptr;
        }
        for (queue& each : its_->queues) each.changed.notify_all();
        using namespace std::chrono;
        const auto end = steady_clock::now() + seconds(1);
        for (task_thread& each : its_->threads)
            each.stop_within(ceil<milliseconds>(end - steady_clock::now()));
    }

    void start(std::size_t index, std::shared_ptr<storage::key_value> connection) {
        its_->threads.at(index).start([its = its_, index, store = std::move(connection)] {
            its->serve(its->queues[index == 0 ? 0 : 1], *store);
        });
    }
    /// Drops the transfers that wait for a generation that is over.
    void push(request next) {
        queue& to = its_->queues[next.lane == request::purpose::head ? 0 : 1];
        std::unique_lock held(its_->guard);
        std::erase_if(its_->queues[1].waiting, [&](const request& each) {
            return each.lane == request::purpose::state && each.generation < next.generation;
        });
        to.waiting.push_back(std::move(next));
        held.unlock();
        to.changed.notify_one();
    }
    std::deque<request> take_answers() {
        const std::lock_guard held(its_->guard);
        return std::exchange(its_->answers, {});
    }

private:
    struct queue {
        std::deque<request> waiting;
        std::condition_variable changed;
    };
    struct shared {
        std::mutex guard;
        std::function<void()> wake; ///< empty: the threads are to end
        std::array<queue, 2> queues;
        std::deque<request> answers;
        std::array<task_thread, max_connections> threads;

        void serve(queue& from, storage::key_value& store) {
            for (std::unique_lock held(guard);;) {
                from.changed.wait(held, [&] { return !wake || !from.waiting.empty(); });
                if (!wake) return;
                request next = std::move(from.waiting.front());
                from.waiting.pop_front();
                held.unlock();
                next.perform(store);
                held.lock();
                answers.push_back(std::move(next));
                if (wake) wake();
            }
        }
    };

    std::shared_ptr<shared> its_ = std::make_shared<shared>();
};

} // namespace joinery::extras::detail
