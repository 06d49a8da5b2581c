// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../joinery/figures.hpp"
#include "../joinery/meters.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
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

/// Phases that take turns, always in the same order. A workload that has them has no other phase.
class repeated_phases {
public:
    void run(const std::string& name, const std::function<void()>& work) {
        totals_.try_emplace(name, totals_.size()).first->second.ns += counted(work);
    }
    double ns(const std::string& name) const { return totals_.at(name).ns; }

    /// Adds the figures of phase(), and `period`: after how many of Callgrind's counts they repeat.
    void add_to(figures& measured, std::uint64_t calls) const {
        measured.add("period", static_cast<double>(totals_.size()));
        for (const auto& [name, each] : totals_) {
            measured.add(name, each.ns);
            measured.add("phase-" + name, static_cast<double>(each.index));
            measured.add("calls-" + name, static_cast<double>(calls));
        }
    }

private:
    struct total {
        std::size_t index;
        double ns = 0;
    };

    std::map<std::string, total> totals_;
};

/// Keeps the compiler from dropping the work that leads to an unused result.
inline void keep(const auto& result) { asm volatile("" : : "r"(&result) : "memory"); }

} // namespace joinery::bench::driver
