// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../system/task_thread.hpp"

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <memory>
#include <poll.h>
#include <string>
#include <string_view>
#include <unistd.h>
#include <utility>

namespace joinery::extras::detail {

/// Writes lines to stderr in a thread of its own, which the first line starts.
///
/// Invariant  push never waits for the reader. The thread blocks SIGPIPE and holds no lock of
///            stdio, so a reader that ends or stalls neither kills the process nor blocks its exit.
class stderr_writer {
public:
    ~stderr_writer() {
        // After a fork the thread is gone, and its reference keeps the queue from being destroyed.
        if (!is_forked()) its_->thread.stop_within(std::chrono::seconds(1));
    }

    /// False if the queue is full and the line is dropped.
    bool push(std::string line) {
        [[maybe_unused]] static const int registered = std::atexit(await_all);
        if (is_forked()) return write_all(line);
        const auto held = its_->thread.lock();
        if (!its_->thread.is_started()) its_->thread.start([its = its_] { its->run(); });
        if (its_->bytes >= max_bytes) {
            ++its_->dropped;
            return false;
        }
        ++unwritten_;
        its_->bytes += its_->lines.emplace_back(std::move(line)).size();
        its_->thread.notify();
        return true;
    }
    /// Waits for the lines so far. After a timeout, only a longer one waits until all are written.
    void flush(std::chrono::milliseconds timeout) {
        if (is_forked()) return;
        auto held = its_->thread.lock();
        if (timeout > its_->stalled_for && !its_->await(held, timeout)) its_->stalled_for = timeout;
    }
    /// Lines that had no room, or that stderr has refused.
    std::uint64_t dropped() const { return its_->dropped; }

private:
    static constexpr std::size_t max_bytes = std::size_t{1} << 20U;

    bool is_forked() const { return ::getpid() != process_; }
    /// std::exit destroys no local host.
    static void await_all() {
        for (int waits = 0; waits < 100 && unwritten_ != 0; ++waits) ::poll(nullptr, 0, 10);
    }
    static bool write_all(std::string_view text) {
        while (!text.empty()) {
            const auto written = ::write(STDERR_FILENO, text.data(), text.size());
            if (written == 0 || (written < 0 && errno != EAGAIN && errno != EINTR)) return false;
            if (written > 0) text.remove_prefix(static_cast<std::size_t>(written));
            ::pollfd room{STDERR_FILENO, POLLOUT, 0};
            if (written < 0) ::poll(&room, 1, -1);
        }
        return true;
    }

    // Belongs to the thread too, which may outlive the writer.
    struct queue {
        void run() {
            auto held = thread.lock();
            for (;;) {
                thread.wait(held, [&] { return !lines.empty(); });
                if (lines.empty()) return;
                const std::string line = std::move(lines.front());
                held.unlock();
                const bool is_written = write_all(line);
                held.lock();
                lines.pop_front();
                bytes -= line.size();
                --unwritten_;
                ++finished;
                if (!is_written) ++dropped;
                if (lines.empty()) stalled_for = {};
                thread.notify();
            }
        }
        bool await(task_thread::lock_type& held, std::chrono::milliseconds timeout) {
            const std::uint64_t last = finished + lines.size();
            thread.wait_for(held, timeout, [&] { return finished >= last; });
            return finished >= last;
        }

        std::deque<std::string> lines; ///< the first one stays while it is written
        std::size_t bytes = 0;
        std::uint64_t finished = 0;
        std::atomic<std::uint64_t> dropped = 0;
        std::chrono::milliseconds stalled_for{0};
        task_thread thread;
    };

    static inline std::atomic<std::size_t> unwritten_ = 0; ///< lines of all writers
    ::pid_t process_ = ::getpid();
    std::shared_ptr<queue> its_ = std::make_shared<queue>();
};

} // namespace joinery::extras::detail
