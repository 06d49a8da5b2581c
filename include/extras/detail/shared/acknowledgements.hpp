// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/replica.hpp"
#include "loop_mutex.hpp"
#include "reentry.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Now plus a timeout, which may be duration::max().
inline std::chrono::steady_clock::time_point deadline_in(std::chrono::duration<double> timeout) {
    using clock = std::chrono::steady_clock;
    const decltype(timeout) longest = std::chrono::hours(24 * 365 * 100);
    return clock::now() +
           std::chrono::ceil<clock::duration>(std::clamp(timeout, timeout.zero(), longest));
}

/// The threads that wait for updates of a replica, and the mutex of that replica.
///
/// State      the updates that are not stored yet; for each level, the waiters in order of their
///            updates; whether the loop has ended, and why.
/// Invariant  a waiter is woken once, by the turn of the loop that learns of its update.
/// Cost       a turn O(1 + waiters that it wakes); a wait for what is stored takes no lock.
class acknowledgements {
public:
    using wakeups = std::vector<std::promise<void>>;

    loop_mutex guard;

    /// Both functions are called under `guard`; `asked` until end(), when the replica may have
    /// got a new question for its peers.
    acknowledgements(std::function<bool(gossip::ticket, gossip::by)> ask,
                     std::function<void()> asked)
        : ask_(std::move(ask)), asked_(std::move(asked)) {}

    // These two take the mutex.

    bool acknowledged(gossip::ticket of, gossip::by whom) {
        if (whom == gossip::by::here) return of.update <= stored_.load();
        reentry::refuse(this);
        const std::lock_guard held(guard);
        return ask(of, whom);
    }
    /// Throws what has ended the loop, unless the update is acknowledged.
    bool wait(gossip::ticket of, gossip::by whom, std::chrono::steady_clock::time_point deadline) {
        reentry::refuse(this);
        if (whom == gossip::by::here && of.update <= stored_.load()) return true;
        std::unique_lock held(guard);
        if (ask(of, whom)) return true;
        if (!has_ended_) {
            queue& waiting = waiting_.at(static_cast<std::size_t>(whom));
            const place mine{of.update, ++waits_};
            const auto woken = waiting.try_emplace(mine, of).first->second.woken.get_future();
            held.unlock();
            if (woken.wait_until(deadline) == std::future_status::ready && !has_ended_) return true;
            held.lock();
            waiting.erase(mine);
            if (ask(of, whom)) return true;
        }
        if (failure_) std::rethrow_exception(failure_);
        return false;
    }

    // The others need it.

    void add(gossip::ticket made) { unstored_.push_back(made); }
    const std::deque<gossip::ticket>& unstored() const { return unstored_; }
    void drop_stored() {
        for (; !unstored_.empty() && ask_(unstored_.front(), gossip::by::here);
             unstored_.pop_front())
            note_stored(unstored_.front());
    }
    std::exception_ptr failure() const { return failure_; }

    /// The waiters whose updates are acknowledged now; they are to be woken without the mutex.
    wakeups settle() {
        drop_stored();
        wakeups due;
        for (std::size_t level = 0; level < waiting_.size(); ++level) {
            queue& waiting = waiting_.at(level);
            for (auto each = waiting.begin(); each != waiting.end(); each = waiting.erase(each)) {
                if (!ask_(each->second.of, static_cast<gossip::by>(level))) break;
                due.push_back(std::move(each->second.woken));
            }
        }
        return due;
    }
    /// The loop has ended, with this exception if it is not null. Wakes all waiters.
    void end(std::exception_ptr failure) {
        failure_ = std::move(failure);
        has_ended_ = true;
        for (queue& waiting : waiting_)
            for (auto& each : std::exchange(waiting, {})) each.second.woken.set_value();
    }

private:
    struct waiter {
        explicit waiter(gossip::ticket update) : of(update) {}
        gossip::ticket of;
        std::promise<void> woken;
    };
    using place = std::pair<std::uint64_t, std::uint64_t>; ///< the update, the number of the wait
    using queue = std::map<place, waiter>;

    bool ask(gossip::ticket of, gossip::by whom) {
        if (ask_(of, whom)) {
            note_stored(of);
            return true;
        }
        if (!has_ended_ && whom != gossip::by::here) asked_();
        return false;
    }
    void note_stored(gossip::ticket of) {
        if (of.update > stored_.load()) stored_.store(of.update);
    }

    std::function<bool(gossip::ticket, gossip::by)> ask_;
    std::function<void()> asked_;
    std::deque<gossip::ticket> unstored_;
    std::atomic<std::uint64_t> stored_ = 0;
    std::array<queue, static_cast<std::size_t>(gossip::by::majority_stored) + 1> waiting_;
    std::uint64_t waits_ = 0;
    std::atomic<bool> has_ended_ = false;
    std::exception_ptr failure_;
};

} // namespace joinery::extras::detail
