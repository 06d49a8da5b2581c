// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "wait_ready.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace joinery::extras::detail {

/// The end of a call that may move much data over a slow link. Made from a timeout, it begins again
/// whenever 32 KiB have moved, unless it is fixed. Made from a point in time, it stays there.
///
/// Counting is const, so that a point in time can stand for a `const transfer_deadline&`.
class transfer_deadline {
public:
    using clock = std::chrono::steady_clock;
    static constexpr std::size_t least_progress = 32U << 10U; ///< or a trickle would hold a call

    // NOLINTNEXTLINE(google-explicit-constructor): see above
    transfer_deadline(clock::time_point end) : end_(end) {}
    transfer_deadline(std::chrono::milliseconds timeout, bool is_fixed)
        : timeout_(is_fixed ? std::chrono::milliseconds(0) : timeout),
          end_(clock::now() + timeout) {}

    clock::time_point at() const { return end_; }
    bool has_passed() const { return clock::now() >= end_; }
    std::size_t moved() const { return moved_; }

    void count(std::size_t bytes) const {
        moved_ += bytes;
        if (timeout_.count() == 0 || moved_ - renewed_at_ < least_progress) return;
        renewed_at_ = moved_;
        end_ = clock::now() + timeout_;
    }

    /// As wait_ready(), and counts what the peer acknowledges meanwhile. To count what is written
    /// would not do: the kernel takes megabytes at once, and then seems silent.
    int wait(int socket, short events) const {
        using std::chrono::milliseconds;
        if (events == POLLIN) { // a prompt answer costs no further system call
            const int error = wait_at_most(socket, events, milliseconds(10));
            if (error != deadline_passed) return error;
        }
        for (std::size_t before = unacknowledged(socket);;) {
            const int error = wait_at_most(socket, events, milliseconds(before > 0 ? 50 : 60'000));
            const std::size_t left = (std::min)(before, unacknowledged(socket));
            count(before - left);
            before = left;
            if (error != deadline_passed || has_passed()) return error;
        }
    }

    /// Counts what has arrived, for a library that reads the socket itself.
    void count_input(int socket) const {
        int bytes = 0;
        if (timeout_.count() != 0 && ::ioctl(socket, FIONREAD, &bytes) == 0)
            count(static_cast<std::size_t>(bytes));
    }

private:
    int wait_at_most(int socket, short events, std::chrono::milliseconds time) const {
        return wait_ready(socket, events, (std::min)(end_, clock::now() + time));
    }
    // 0 where the system does not tell.
    static std::size_t unacknowledged(int socket) {
        int bytes = 0;
#ifdef SO_NWRITE
        socklen_t size = sizeof bytes;
        ::getsockopt(socket, SOL_SOCKET, SO_NWRITE, &bytes, &size);
#else
        ::ioctl(socket, TIOCOUTQ, &bytes);
#endif
        return static_cast<std::size_t>(bytes);
    }

    std::chrono::milliseconds timeout_{0}; ///< 0: the end is fixed
    mutable clock::time_point end_;
    mutable std::size_t moved_ = 0, renewed_at_ = 0;
};

} // namespace joinery::extras::detail
