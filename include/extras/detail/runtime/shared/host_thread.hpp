// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../host.hpp"
#include "lifecycle.hpp"

#include <atomic>
#include <chrono>
#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

namespace joinery::extras::detail {

/// A host and the thread that runs it, for shared_replica, shared_node and shared_checkpointer.
class host_thread {
public:
    using seconds = std::chrono::duration<double>;

    host_thread(const host_thread&) = delete;
    host_thread& operator=(const host_thread&) = delete;

    /// Blocks until the component's caught_up() holds; false after the timeout, or if a signal
    /// comes or the loop stops first. Throws what has ended the loop.
    JOINERY_DECL bool wait_until_caught_up(seconds timeout = (seconds::max)()) const;
    /// Blocks until SIGINT or SIGTERM comes, and returns its number. The loop runs on, so that the
    /// program can finish its requests. Returns 0 after the timeout, or once stop() has taken
    /// effect. Throws what has ended the loop.
    JOINERY_DECL int wait_for_signal(seconds timeout = (seconds::max)()) const;
    /// Begins to leave the cluster, and does not wait.
    void stop() { host_.stop(); }

    const std::string& name() const { return host_.identity().name; }
    /// The address that the peers are given.
    const std::string& address() const { return host_.identity().address; }
    /// See host::status_address.
    const std::string& status_address() const { return status_address_; }

protected:
    host_thread(std::unique_ptr<host> own, host* given)
        : own_host_(std::move(own)),
          host_(given != nullptr ? *given : *own_host_),
          status_address_(host_.status_address()) {}
    ~host_thread() = default;

    JOINERY_DECL gossip::config checked_config(const std::function<void(gossip::config&)>& change);
    /// Runs the component in the thread, and then on_end(failure); `event` logs that failure.
    /// Returns after the first turn, by which the host has taken the signals.
    JOINERY_DECL void start(component_port& component, const char* event,
                            std::function<void(const std::exception_ptr&)> on_end);
    bool is_loop_thread() const { return loop_id_.load() == std::this_thread::get_id(); }
    void join() {
        stop();
        loop_.join();
    }
    /// Calls f, and logs and returns what it throws.
    JOINERY_DECL std::exception_ptr attempt(const char* event,
                                            containers::function_ref<void()> f) noexcept;

    std::unique_ptr<host> own_host_;
    host& host_;
    lifecycle life_;

private:
    JOINERY_DECL void report(const char* event, const char* why) noexcept;

    std::string status_address_;
    std::atomic<std::thread::id> loop_id_;
    std::thread loop_;
};

} // namespace joinery::extras::detail

#ifndef JOINERY_COMPILED
#include "host_thread.ipp"
#endif
