// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../component/component_port.hpp"
#include "host_log.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// Logs a warning when a component's statistics::tree_overloads has risen.
///
/// Cost       one call of the component's statistics() a second.
class overload_watch {
public:
    using clock = std::chrono::steady_clock;

    void check(component_port& component, const host_log& log) {
        const auto now = clock::now();
        if (now < next_check_) return;
        next_check_ = now + std::chrono::seconds(1);
        const std::uint64_t overloads = read(component, log);
        if (overloads <= std::exchange(known_, overloads)) return;
        log.warn("tree_overload",
                 "has turned the spanning tree off for the whole cluster for a while (" +
                     std::to_string(overloads) +
                     " so far): its uplink cannot carry the tree, or its parent is slow. Updates "
                     "still arrive, but later. If this recurs, set "
                     "JOINERY_HOST_SPANNING_TREE=false");
    }

private:
    /// A program's own statistics() may throw, which must not end the run.
    std::uint64_t read(component_port& component, const host_log& log) try {
        return component.tree_overloads();
    } catch (...) {
        next_check_ = (clock::time_point::max)();
        log.write(log_level::error, "callback_failed",
                  "statistics() has failed, so tree_overload is no longer logged: " +
                      thrown_text());
        return known_;
    }

    clock::time_point next_check_;
    std::uint64_t known_ = 0;
};

} // namespace joinery::extras::detail
