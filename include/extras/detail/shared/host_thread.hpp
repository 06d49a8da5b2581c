// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../host.hpp"
#include "acknowledgements.hpp"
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

/// What shared_replica and shared_node have in common: a host, and the thread that runs it.
class host_thread {
public:
    using seconds = std::chrono::duration<double>;

    host_thread(const host_thread&) = delete;
    host_thread& operator=(const host_thread&) = delete;

    /// Blocks until the component's caught_up() holds; false after the timeout, or if a signal
    /// comes or the loop stops first. Throws what has ended the loop.
    bool wait_until_caught_up(seconds timeout) const {
        const auto holds = [](const auto& now) { return now.is_caught_up || now.signal != 0; };
        return life_.wait(deadline_in(timeout), holds).is_caught_up;
    }
    /// Blocks until SIGINT or SIGTERM comes, and returns its number. The loop runs on, so that the
    /// program can finish its requests. Returns 0 after the timeout, or once stop() has taken
    /// effect. Throws what has ended the loop.
    int wait_for_signal(seconds timeout = (seconds::max)()) const {
        const auto holds = [](const auto& now) { return now.signal != 0; };
        return life_.wait(deadline_in(timeout), holds).signal;
    }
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

    gossip::config checked_config(const std::function<void(gossip::config&)>& change) {
        host_.check_options();
        gossip::config settings = gossip::config_of(host_.identity());
        if (change) change(settings);
        return settings;
    }
    /// Runs the component in the thread, and then its end(failure); `event` logs that failure.
    /// Returns after the first turn, by which the host has taken the signals.
    template <class Component>
    void start(Component& component, const char* event) {
        loop_ = std::thread([this, &component, event] {
            loop_id_ = std::this_thread::get_id();
            const std::exception_ptr failure = attempt(event, [&] {
                host_.on_signal([this](int signal) {
                    life_.change([&](lifecycle::stage& now) { now.signal = signal; });
                });
                host_.run(component);
            });
            component.end(failure);
            loop_id_ = std::thread::id();
            life_.change([&](lifecycle::stage& now) {
                now.has_ended = true;
                now.failure = failure;
            });
        });
        try {
            life_.wait(deadline_in((seconds::max)()),
                       [](const lifecycle::stage& now) { return now.has_started; });
        } catch (...) {
            join();
            throw;
        }
    }
    bool is_loop_thread() const { return loop_id_.load() == std::this_thread::get_id(); }
    void join() {
        stop();
        loop_.join();
    }
    /// Calls f, and logs and returns what it throws.
    template <class F>
    std::exception_ptr attempt(const char* event, F f) noexcept {
        try {
            f();
            return nullptr;
        } catch (const std::exception& thrown) {
            report(event, thrown.what());
            return std::current_exception();
        } catch (...) {
            report(event, "an unknown exception");
            return std::current_exception();
        }
    }

    std::unique_ptr<host> own_host_;
    host& host_;
    lifecycle life_;

private:
    void report(const char* event, const char* why) noexcept {
        try {
            host_.log(log_level::error, event, std::string(event) + ": " + why);
        } catch (...) { // NOLINT(bugprone-empty-catch): the logger itself has failed
        }
    }

    std::string status_address_;
    std::atomic<std::thread::id> loop_id_;
    std::thread loop_;
};

} // namespace joinery::extras::detail
