// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <ctime>
#include <functional>
#include <malloc.h>

/// Callgrind counts the instructions of each call of this.
extern "C" void counted_phase(const std::function<void()>& work);

// CPU time, instructions and memory.
namespace joinery::bench::driver {

inline double thread_ns() {
    timespec now{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return static_cast<double>(now.tv_sec) * 1e9 + static_cast<double>(now.tv_nsec);
}

/// The CPU time of the work in ns. It is not inlined, so that a profile shows each step.
template <class Work>
[[gnu::noinline]] double timed(Work work) {
    const double start = thread_ns();
    work();
    return thread_ns() - start;
}

/// As timed(), for work whose instructions are counted too.
template <class Work>
double counted(Work work) {
    return timed([&] { counted_phase(std::ref(work)); });
}

/// The bytes that malloc has given out, with its own overhead.
inline double heap_bytes() {
    const auto heap = mallinfo2();
    return static_cast<double>(heap.uordblks + heap.hblkhd);
}

} // namespace joinery::bench::driver
