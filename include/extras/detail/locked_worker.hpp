// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../gossip/event.hpp"
#include "../../gossip/peer.hpp"
#include "../../gossip/statistics.hpp"
#include "../../gossip/storage.hpp"
#include "../../stream/archive_request.hpp"
#include "../../stream/worker_event.hpp"

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// A stream::worker that a host runs in one thread while others use it.
///
/// State      the lock; how many ticks there were.
/// Invariant  whoever uses the worker has the lock. What waits is looked at after each tick.
template <class Worker>
class locked_worker {
public:
    explicit locked_worker(Worker& its) : its_(its) {}

    std::unique_lock<std::mutex> lock() { return std::unique_lock(guard_); }
    /// Wakes when the worker may have changed.
    std::condition_variable& changed() { return changed_; }
    std::uint64_t ticks() const { return ticks_; }

    void tick(gossip::time_point now) {
        {
            const auto held = lock();
            its_.tick(now);
            stream::serve_archive(its_);
        }
        ++ticks_;
        changed_.notify_all();
    }
    gossip::time_point next_deadline() {
        const auto held = lock();
        return its_.next_deadline();
    }
    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            gossip::time_point now) {
        const auto held = lock();
        return its_.receive(from, datagram, now);
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        const auto held = lock();
        return its_.poll_outgoing(buffer);
    }
    std::optional<gossip::store_request> poll_store() {
        const auto held = lock();
        return its_.poll_store();
    }
    void stored(std::uint64_t id, std::uint64_t born) {
        const auto held = lock();
        its_.stored(id, born);
    }
    void failed(std::uint64_t id) {
        const auto held = lock();
        its_.failed(id);
    }
    std::optional<stream::worker_event> poll_event() {
        const auto held = lock();
        return its_.poll_event();
    }
    void leave() {
        const auto held = lock();
        its_.leave();
    }
    std::vector<gossip::peer> members() {
        const auto held = lock();
        return its_.members();
    }
    gossip::statistics statistics() {
        const auto held = lock();
        return its_.statistics();
    }
    auto partition_statuses() {
        const auto held = lock();
        return its_.partition_statuses();
    }
    auto self() {
        const auto held = lock();
        return its_.self();
    }

private:
    Worker& its_;
    std::mutex guard_;
    std::condition_variable changed_;
    std::atomic<std::uint64_t> ticks_ = 0;
};

} // namespace joinery::extras::detail
