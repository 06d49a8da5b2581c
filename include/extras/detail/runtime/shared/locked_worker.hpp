// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/peer.hpp"
#include "../../../../stream/archive_request.hpp"
#include "../component/component_ref.hpp"
#include "../component/locked_component.hpp"

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace joinery::extras::detail {

/// A stream::worker that a host runs in one thread while others use it.
///
/// State      the lock; how many ticks there were.
/// Invariant  every use of the worker holds the lock. Waiters are notified after each tick.
template <class Worker>
class locked_worker final : public locked_component {
public:
    explicit locked_worker(Worker& its) : its_(its) {}

    std::unique_lock<std::mutex> lock() { return std::unique_lock(guard_); }
    /// Wakes when the worker may have changed.
    std::condition_variable& changed() { return changed_; }
    std::uint64_t ticks() const { return ticks_; }

    void tick(gossip::time_point now) override {
        {
            const auto held = lock();
            port_.tick(now);
            stream::serve_archive(its_);
        }
        ++ticks_;
        changed_.notify_all();
    }

private:
    access hold() override { return {lock(), port_}; }

    Worker& its_;
    component_ref<Worker> port_{its_};
    std::mutex guard_;
    std::condition_variable changed_;
    std::atomic<std::uint64_t> ticks_ = 0;
};

} // namespace joinery::extras::detail
