// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/identity.hpp"
#include "../../../shards/options.hpp"
#include "lifecycle.hpp"
#include "loop_mutex.hpp"
#include "reentry.hpp"

#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <stdexcept>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// A shards::node as a component for a host's loop, and at the same time for the program's threads.
///
/// Invariant  the mutex is free during I/O and callbacks. A callback may make any call of a node,
///            so other threads may too while it runs.
template <class Node>
class locked_node {
    /// The node, for the loop, until the end of the expression.
    struct access {
        std::unique_lock<std::mutex> held;
        Node* node;
        Node* operator->() const { return node; }
    };
    access lock() { return {guard_.lock_for_loop(), &*node_}; }

public:
    locked_node(const gossip::identity& who, const shards::options& chosen,
                const gossip::config& settings, lifecycle& life)
        : node_(std::in_place, who, chosen, settings), life_(life) {}

    /// For any thread: calls f(node&, whether the loop runs). Throws what has ended the loop.
    template <class F>
    auto with(F f) {
        if (reentry::of(this) == reentry::in::update)
            throw std::logic_error("shared_node: called from a function that runs under its lock");
        const std::lock_guard held(guard_);
        if (failure_) std::rethrow_exception(failure_);
        const reentry mark(this, reentry::in::update);
        return f(*node_, !has_ended_);
    }
    /// For a callback of the node: calls f(), which does not throw, without the mutex.
    template <class F>
    void outside(F f) {
        const reentry mark(this, reentry::in::nothing);
        ticking_.unlock();
        f();
        ticking_ = guard_.lock_for_loop();
    }

    // For the loop: see extras::component

    auto receive(std::string_view from, std::span<const std::byte> bytes, gossip::time_point now) {
        return lock()->receive(from, bytes, now);
    }
    void tick(gossip::time_point now) {
        const auto release = [](std::unique_lock<std::mutex>* held) { held->unlock(); };
        ticking_ = guard_.lock_for_loop();
        const std::unique_ptr<std::unique_lock<std::mutex>, decltype(release)> held(&ticking_);
        const reentry mark(this, reentry::in::update);
        node_->tick(now_ = now);
        if (std::exchange(was_caught_up_, node_->caught_up()) == node_->caught_up()) return;
        life_.change([&](lifecycle::stage& its) {
            its.has_started = true;
            its.is_caught_up = *was_caught_up_;
        });
    }
    auto next_deadline() { return lock()->next_deadline(); }
    auto poll_outgoing(std::span<std::byte> buffer) { return lock()->poll_outgoing(buffer); }
    auto poll_event() { return lock()->poll_event(); }
    auto poll_store() { return lock()->poll_store(); }
    void stored(std::uint64_t id, std::uint64_t born) { lock()->stored(id, born); }
    void failed(std::uint64_t id) { lock()->failed(id); }
    void observe_wall(std::uint64_t ms) { lock()->observe_wall(ms); }
    void quiesce() { lock()->quiesce(); }
    bool is_quiet() { return lock()->is_quiet(); }
    void leave() { lock()->leave(); }
    bool caught_up() { return lock()->caught_up(); }
    auto members() { return lock()->members(); }
    auto statistics() { return lock()->statistics(); }
    auto status() { return lock()->status(); }
    auto status(std::uint32_t shard) { return lock()->status(shard); }

    /// The loop has ended, with this exception if it is not null. Ends the calls that are open.
    void end(const std::exception_ptr& failure) {
        std::unique_lock held = guard_.lock_for_loop();
        has_ended_ = true;
        failure_ = failure;
        held.unlock();
        try {
            leave();
            tick(now_);
        } catch (...) { // out of memory: a call that is dropped wakes the thread that waits for it
            held = guard_.lock_for_loop();
            if (!failure_) failure_ = std::current_exception();
            held.unlock();
            node_.reset();
        }
    }

private:
    std::optional<Node> node_;
    lifecycle& life_;
    loop_mutex guard_;
    bool has_ended_ = false;
    std::exception_ptr failure_;

    // The loop's own
    std::unique_lock<std::mutex> ticking_;
    gossip::time_point now_;
    std::optional<bool> was_caught_up_;
};

} // namespace joinery::extras::detail
