// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <asio/io_context.hpp>
#include <asio/post.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>

namespace joinery::extras::detail {

/// Lets one thread sleep in an io_context, and any other wake it.
///
/// Invariant  after wake(), the present or the next sleep ends at once.
/// Cost       wake: an atomic exchange, and a system call only for the first one of a sleep.
class sleeper {
public:
    using clock = std::chrono::steady_clock;

    explicit sleeper(asio::io_context& io) : io_(io) {}

    void wake() {
        if (state_.exchange(state::woken) == state::asleep) asio::post(io_, [] {});
    }

    /// Runs a handler, or all that are ready if there is no time to sleep.
    void sleep_until(clock::time_point due) {
        io_.restart();
        state expected = state::awake;
        if (due > clock::now() && state_.compare_exchange_strong(expected, state::asleep))
            io_.run_one_until(due);
        else
            io_.poll();
        state_.exchange(state::awake); // reads, so that it sees what was done before a wake
    }

private:
    enum class state : std::uint8_t { awake, asleep, woken };

    asio::io_context& io_;
    std::atomic<state> state_ = state::awake;
};

} // namespace joinery::extras::detail
