// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/identity.hpp"
#include "../../../../shards/options.hpp"
#include "../component/component_ref.hpp"
#include "../component/locked_component.hpp"
#include "lifecycle.hpp"
#include "loop_mutex.hpp"
#include "reentry.hpp"

#include <exception>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// A shards::node as a component for a host's loop, and at the same time for the program's threads.
///
/// Invariant  the mutex is free during I/O and callbacks. A callback may make any call of a node,
///            so other threads may too while it runs.
template <class Node>
class locked_node final : public locked_component {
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

    void tick(gossip::time_point now) override {
        const auto release = [](std::unique_lock<std::mutex>* held) { held->unlock(); };
        ticking_ = guard_.lock_for_loop();
        const std::unique_ptr<std::unique_lock<std::mutex>, decltype(release)> held(&ticking_);
        const reentry mark(this, reentry::in::update);
        port_.tick(now_ = now);
        if (std::exchange(was_caught_up_, node_->caught_up()) == node_->caught_up()) return;
        life_.change([&](lifecycle::stage& its) {
            its.has_started = true;
            its.is_caught_up = *was_caught_up_;
        });
    }
    component_status status(status_format format, std::string_view name) override {
        status_view view{*this};
        return format == status_format::json ? detail::status_for_json(name, view)
                                             : detail::status_for_metrics(name, view);
    }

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
    /// Takes the mutex for each call, so that no caller waits while thousands of shards are
    /// formatted.
    struct status_view {
        locked_node& of;

        auto members() {
            const auto held = of.hold();
            return of.node_->members();
        }
        auto statistics() {
            const auto held = of.hold();
            return of.node_->statistics();
        }
        auto status(auto... shard) {
            const auto held = of.hold();
            return of.node_->status(shard...);
        }
    };

    access hold() override { return {guard_.lock_for_loop(), port_}; }

    std::optional<Node> node_;
    component_ref<Node> port_{*node_};
    lifecycle& life_;
    loop_mutex guard_;
    bool has_ended_ = false;
    std::exception_ptr failure_;

    // Used only by the loop thread
    std::unique_lock<std::mutex> ticking_;
    gossip::time_point now_;
    std::optional<bool> was_caught_up_;
};

} // namespace joinery::extras::detail
