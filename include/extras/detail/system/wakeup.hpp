// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>

namespace joinery::extras::detail {

/// Lets one thread sleep until another has work for it. That thread calls reset(), looks for work,
/// and calls wait() if there is none.
class wakeup {
public:
    void notify() {
        if (is_set_.exchange(true)) return;
        const std::lock_guard held(guard_);
        changed_.notify_one();
    }
    void reset() { is_set_.exchange(false); } // reads, so that it sees the work of a notify()
    void wait(std::chrono::duration<double> timeout) {
        std::unique_lock held(guard_);
        changed_.wait_for(held, timeout, [this] { return is_set_.load(); });
    }

private:
    std::atomic<bool> is_set_ = false;
    std::mutex guard_;
    std::condition_variable changed_;
};

/// Specialised for each source that can notify a wakeup whenever a poll may find more. A class
/// derived from a Kafka source may have other records, so it is polled like any other.
template <class Source>
struct source_wakeup {
    static bool connect(Source&, const std::shared_ptr<wakeup>&) { return false; }
};

} // namespace joinery::extras::detail
