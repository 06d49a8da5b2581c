// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/event.hpp"
#include "../../worker_event.hpp"
#include "../../worker_options.hpp"
#include "../worker/event_queue.hpp"
#include "../worker/shared_progress.hpp"
#include "holders.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace joinery::stream::detail {

/// Events that follow from the shared progress, each emitted once.
template <class = void> // so that only a program with a worker compiles it
class basic_notices {
public:
    explicit basic_notices(const worker_options& options) : options_(options) {}

    /// problem(p) is what the job threw in a partition here.
    template <class Problem>
    void report(const shared_progress& shared, event_queue& events, const holders& live_workers,
                const std::map<std::uint32_t, contradiction>& stopped, gossip::time_point now,
                Problem problem) {
        for (const auto& [p, why] : stopped)
            if (stops_.insert(p).second)
                events.push(worker_event_kind::stopped, p, problem(p), why);
        for (const auto& each : live_workers.all()) {
            if (each.info.line == shared.info().line &&
                each.info.version != shared.info().version &&
                versions_.insert(each.info.version).second)
                events.push(worker_event_kind::other_version, 0, each.info.version);
        }
        count(shared, events, live_workers.disks(), now);
    }

private:
    void count(const shared_progress& shared, event_queue& events, std::size_t disks,
               gossip::time_point now) {
        if (disks >= options_.copies || shared.info().done) {
            few_since_ = (gossip::time_point::max)();
            has_told_few_ = false;
        } else if (few_since_ == (gossip::time_point::max)()) {
            few_since_ = now;
        } else if (!has_told_few_ && now >= few_since_ + options_.patience) {
            has_told_few_ = true;
            events.push(worker_event_kind::copies_missing, 0,
                        std::to_string(disks) + " of " + std::to_string(options_.copies));
        }
    }

    worker_options options_;
    std::set<std::uint32_t> stops_;
    std::set<std::string> versions_;
    gossip::time_point few_since_ = (gossip::time_point::max)(); ///< fewer disks than `copies`
    bool has_told_few_ = false;
};
using notices = basic_notices<>;

} // namespace joinery::stream::detail
