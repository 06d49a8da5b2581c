// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../io_executor.hpp"

#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>

#include <csignal>
#include <functional>
#include <optional>
#include <utility>

namespace joinery::extras::detail {

/// Counts SIGINT and SIGTERM in the thread that runs an io_context, whichever thread they hit.
class stop_signals {
public:
    explicit stop_signals(asio::io_context& io) : io_(io) {}

    /// Catches them from now on.
    void take() {
        if (set_) return;
        count_ = 0;
        await(set_.emplace(io_, SIGINT, SIGTERM));
    }
    /// They end the process again.
    void release() { set_.reset(); }

    /// f(number) gets the first one, which then does not end a run.
    void hand_first_to(std::function<void(int)> f) { on_first_ = std::move(f); }
    /// The program's threads go on after a signal, so their system calls must not fail with EINTR.
    /// Precondition: the signals are taken.
    static void restart_system_calls() {
        for (const int number : {SIGINT, SIGTERM}) {
            struct ::sigaction action {};
            ::sigaction(number, nullptr, &action);
            action.sa_flags |= SA_RESTART;
            ::sigaction(number, &action, nullptr);
        }
    }

    int count() const { return count_; }
    bool end_the_run() const { return count_ > (on_first_ ? 1 : 0); }

private:
    void await(asio::basic_signal_set<io_executor>& set) {
        set.async_wait([this](asio::error_code failed, int number) {
            if (failed || !set_) return;
            await(*set_);
            if (++count_ == 1 && on_first_) on_first_(number);
        });
    }

    asio::io_context& io_;
    std::optional<asio::basic_signal_set<io_executor>> set_;
    std::function<void(int)> on_first_;
    int count_ = 0;
};

} // namespace joinery::extras::detail
