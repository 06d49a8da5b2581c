// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../joinery/figures.hpp"
#include "../joinery/meters.hpp"

#include <cstdint>
#include <functional>
#include <string>

namespace joinery::bench::driver {

/// Measures work of so many calls or entries. The figure NAME is the time of all, in ns.
/// The figures phase-NAME and calls-NAME tell which of Callgrind's counts to divide by what.
inline void phase(figures& measured, const std::string& name, std::uint64_t calls,
                  const std::function<void()>& work) {
    static int earlier_phases = 0;
    measured.add(name, counted(work));
    measured.add("phase-" + name, earlier_phases++);
    measured.add("calls-" + name, static_cast<double>(calls));
}

/// Keeps the compiler from dropping the work that leads to an unused result.
inline void keep(const auto& result) { asm volatile("" : : "r"(&result) : "memory"); }

} // namespace joinery::bench::driver
