// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../system/io_executor.hpp"

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>

#include <array>
#include <csignal>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>

namespace joinery::extras::detail {

/// Counts SIGINT and SIGTERM in the thread that runs an io_context, whichever thread they hit.
///
/// Invariant  when the last host of a process releases them, they get the program's actions back.
class stop_signals {
public:
    explicit stop_signals(asio::io_context& io) : io_(io) {}
    ~stop_signals() { release(); }

    /// Installs the signal handlers.
    void take() {
        if (set_) return;
        count_ = 0;
        const std::lock_guard held(guard_);
        save_actions();
        await(set_.emplace(io_, SIGINT, SIGTERM));
    }
    void release() {
        if (!set_) return;
        const std::lock_guard held(guard_);
        save_actions(); // the program may have set one meanwhile
        set_.reset();   // Asio sets the default action, unless another signal_set has the signal
        for (auto& [number, saved] : saved_)
            if (action_of(number).sa_handler == SIG_DFL) {
                ::sigaction(number, &saved, nullptr);
                saved = {};
            }
    }

    /// Passes the first signal to f(number) instead of ending the run.
    void hand_first_to(std::function<void(int)> f) { on_first_ = std::move(f); }
    /// The program's threads go on after a signal, so their system calls must not fail with EINTR.
    /// Precondition: the signals are taken.
    static void restart_system_calls() {
        for (const int number : {SIGINT, SIGTERM}) {
            signal_action action = action_of(number);
            action.sa_flags |= SA_RESTART;
            ::sigaction(number, &action, nullptr);
        }
    }

    int count() const { return count_; }
    bool end_the_run() const { return count_ > (on_first_ ? 1 : 0); }

private:
    using signal_action = struct ::sigaction;

    static signal_action action_of(int number) {
        signal_action action{};
        ::sigaction(number, nullptr, &action);
        return action;
    }
    static void save_actions() {
        for (auto& [number, saved] : saved_)
            if (action_of(number).sa_handler != asio::detail::asio_signal_handler)
                saved = action_of(number);
    }
    void await(asio::basic_signal_set<io_executor>& set) {
        set.async_wait([this](asio::error_code failed, int number) {
            if (failed || !set_) return;
            await(*set_);
            if (++count_ == 1 && on_first_) on_first_(number);
        });
    }

    static inline std::mutex guard_;
    static inline std::array<std::pair<int, signal_action>, 2> saved_{
        {{SIGINT, {}}, {SIGTERM, {}}}};

    asio::io_context& io_;
    std::optional<asio::basic_signal_set<io_executor>> set_;
    std::function<void(int)> on_first_;
    int count_ = 0;
};

} // namespace joinery::extras::detail
