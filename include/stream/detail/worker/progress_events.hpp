// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/event.hpp"
#include "../../worker_event.hpp"
#include "cluster_view.hpp"
#include "event_queue.hpp"
#include "shared_progress.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace joinery::stream::detail {

/// Raises the events that follow from the shared progress, each once.
template <class = void> // so that only a program with a worker compiles it
class basic_progress_events {
public:
    /// problem(p) returns the job's error message for a local partition.
    template <class Problem>
    void report(const shared_progress& shared, event_queue& events, const cluster_view& cluster,
                const std::map<std::uint32_t, partition_failure>& stopped, Problem problem) {
        for (const auto& [p, why] : stopped)
            if (stops_.insert(p).second)
                events.push(worker_event_kind::stopped, p, problem(p), why);
        for (const auto& each : cluster.all()) {
            if (each.info.line == shared.info().line &&
                each.info.version != shared.info().version &&
                versions_.insert(each.info.version).second)
                events.push(worker_event_kind::other_version, 0, each.info.version);
        }
    }

private:
    std::set<std::uint32_t> stops_;
    std::set<std::string> versions_;
};
using progress_events = basic_progress_events<>;

} // namespace joinery::stream::detail
