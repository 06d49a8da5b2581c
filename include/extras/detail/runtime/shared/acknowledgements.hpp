// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/linkage.hpp"
#include "../../../../gossip/ticket.hpp"
#include "deadline.hpp"
#include "loop_mutex.hpp"
#include "reentry.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>

namespace joinery::extras::detail {

/// The threads that wait for updates of a replica, and the mutex of that replica.
///
/// State      the updates that are not stored yet; for each level, the waiters in order of their
///            updates; whether the loop has ended, and why.
/// Invariant  a waiter is woken once, by the turn of the loop that learns of its update.
/// Cost       a turn O(1 + waiters for stored updates); a wait for what is stored takes no lock.
class acknowledgements {
public:
    loop_mutex guard;

    /// Both functions are called under `guard`; `asked` until end(), when the replica may have
    /// got a new question for its peers.
    JOINERY_DECL acknowledgements(std::function<bool(gossip::ticket, gossip::by)> ask,
                                  std::function<void()> asked);
    JOINERY_DECL ~acknowledgements();

    // These two take the mutex.

    bool acknowledged(gossip::ticket of, gossip::by whom) {
        if (whom == gossip::by::here) return of.update <= stored_.load();
        reentry::refuse(this);
        const std::lock_guard held(guard);
        return ask(of, whom);
    }
    /// Throws what has ended the loop, unless the update is acknowledged.
    JOINERY_DECL bool wait(gossip::ticket of, gossip::by whom,
                           std::chrono::steady_clock::time_point deadline);

    // The caller of the remaining functions holds the mutex.

    void add(gossip::ticket made) { unstored_.push_back(made); }
    const std::deque<gossip::ticket>& unstored() const { return unstored_; }
    void drop_stored() {
        for (; !unstored_.empty() && ask_(unstored_.front(), gossip::by::here);
             unstored_.pop_front())
            note_stored(unstored_.front());
    }
    std::exception_ptr failure() const { return failure_; }

    /// Releases the mutex, and wakes the waiters whose updates are acknowledged now.
    JOINERY_DECL void settle(std::unique_lock<std::mutex> held);
    /// The loop has ended, with this exception if it is not null. Wakes all waiters.
    JOINERY_DECL void end(std::exception_ptr failure);

private:
    struct waiters;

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
    std::unique_ptr<waiters> waiting_;
    std::uint64_t waits_ = 0;
    std::atomic<bool> has_ended_ = false;
    std::exception_ptr failure_;
};

} // namespace joinery::extras::detail

#ifndef JOINERY_COMPILED
#include "acknowledgements.ipp"
#endif
