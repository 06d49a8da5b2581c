// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../component/component_port.hpp"
#include "host_log.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// Logs a warning when a component's statistics::tree_overloads or too_many_zones has risen.
///
/// Cost       one call of the component's statistics() a second.
class overload_watch {
public:
    using clock = std::chrono::steady_clock;

    void check(component_port& component, const host_log& log) {
        const auto now = clock::now();
        if (now < next_check_) return;
        next_check_ = now + std::chrono::seconds(1);
        const std::optional<gossip::statistics> counts = read(component, log);
        if (!counts) return;
        if (counts->tree_overloads > std::exchange(overloads_, counts->tree_overloads))
            log.warn("tree_overload",
                     "has turned the spanning tree off for the whole cluster for a while (" +
                         std::to_string(overloads_) +
                         " so far): its uplink cannot carry the tree, or its parent is slow. "
                         "Updates still arrive, but later. If this recurs, set "
                         "JOINERY_HOST_SPANNING_TREE=false");
        if (counts->too_many_zones > std::exchange(too_many_zones_, counts->too_many_zones))
            log.warn("too_many_zones",
                     "the cluster has more zones than the 16 that the spanning tree takes: updates "
                     "are slower, and cost more traffic");
    }

private:
    /// A program's own statistics() may throw, which must not end the run.
    std::optional<gossip::statistics> read(component_port& component, const host_log& log) try {
        return component.statistics();
    } catch (...) {
        next_check_ = (clock::time_point::max)();
        log.write(log_level::error, "callback_failed",
                  "statistics() has failed, so tree_overload and too_many_zones are no longer "
                  "logged: " +
                      thrown_text());
        return std::nullopt;
    }

    clock::time_point next_check_;
    std::uint64_t overloads_ = 0, too_many_zones_ = 0;
};

} // namespace joinery::extras::detail
