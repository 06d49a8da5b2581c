// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace joinery::extras::detail {

/// A lock for many readers and one writer that starves neither, as std::shared_mutex may.
///
/// State      how many readers have arrived, and how many have left; whether a writer is there.
/// Invariant  a reader waits for at most one write, a writer only for the readers that came before.
/// Cost       two atomic additions for a read that meets no writer.
/// Source     the phase-fair ticket lock of Brandenburg and Anderson 2010.
/// Precondition: writers exclude each other by other means. No thread locks twice.
class phase_lock {
public:
    void lock_shared() {
        const std::uint64_t met = arrived_.fetch_add(reader) & writer_bits;
        if (met != 0) readers_.wait([&] { return (arrived_.load() & writer_bits) != met; });
    }
    void unlock_shared() {
        if (left_.fetch_add(reader) + reader == awaited_.load()) writer_.notify();
    }

    void lock() {
        phase_ ^= writer_bits;
        const std::uint64_t ahead = arrived_.fetch_add(phase_);
        if (left_.load() == ahead) return;
        awaited_.store(ahead);
        writer_.wait([&] { return left_.load() == ahead; });
    }
    void unlock() {
        arrived_.fetch_sub(phase_);
        readers_.notify();
    }

private:
    static constexpr std::uint64_t writer_bits = 3;
    static constexpr std::uint64_t reader = 4;

    /// Waits for a condition on atomics: spins for about the time of one update, then sleeps.
    class waiting_room {
    public:
        template <class Condition>
        void wait(Condition holds) {
            for (int spins = 0; spins < 4000; ++spins)
                if (holds()) return;
            std::unique_lock held(guard_);
            ++sleepers_;
            changed_.wait(held, holds);
            --sleepers_;
        }
        void notify() {
            if (sleepers_.load() == 0) return;
            { const std::lock_guard held(guard_); } // a sleeper is past its test of the condition
            changed_.notify_all();
        }

    private:
        std::mutex guard_;
        std::condition_variable changed_;
        std::atomic<unsigned> sleepers_ = 0;
    };

    std::atomic<std::uint64_t> arrived_ = 0; ///< with the writer's phase in the lowest bits
    std::atomic<std::uint64_t> left_ = 0;
    std::atomic<std::uint64_t> awaited_ = 0; ///< the value of left_ that lets the writer in
    std::uint64_t phase_ = 1;                ///< 1 and 2 in turn
    waiting_room readers_;
    waiting_room writer_;
};

} // namespace joinery::extras::detail
