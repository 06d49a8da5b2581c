// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "../shared/live_key.hpp"
#include "cluster_view.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>

namespace joinery::stream::detail {

/// Pauses the tracks whose replication lags, which bounds the replay after a takeover.
///
/// State      this worker's own checkpoints that are not stable yet, with their creation times.
/// Value      a track pauses while one of these is older than half of `patience`, and in a live job
///            than `checkpoint_every`. Missing or stalled replicas pause nothing.
template <class Cluster = cluster_view>
class backpressure {
public:
    using time_point = gossip::time_point;

    explicit backpressure(worker_options options) : options_(std::move(options)) {}

    void add(const track& which, std::uint64_t offset, time_point now) {
        tracks_[which].checkpoints.emplace_back(offset, now);
    }
    bool is_paused(const track& which) const {
        const auto at = tracks_.find(which);
        return at != tracks_.end() && at->second.is_paused;
    }

    /// `is_sending`: responses to other workers are in flight.
    void update(const progress& known, const Cluster& cluster, bool is_sending, time_point now) {
        const bool has_enough_disks = cluster.disks() >= options_.copies;
        for (auto& [which, pending] : tracks_) {
            const std::uint64_t stable = known.stable(which).offset;
            for (; !pending.checkpoints.empty() && pending.checkpoints.front().first <= stable;
                 pending.checkpoints.pop_front())
                pending.last_progress = now;
            if (pending.checkpoints.empty()) continue;
            // A worker whose disk is full goes on fetching.
            const bool has_full_disk =
                std::ranges::any_of(cluster.claims_on(which), [](const auto& each) {
                    return each.claim.offered.offset != 0;
                });
            if (is_sending && !has_full_disk) pending.last_progress = now;
            gossip::duration lag = options_.patience / 2;
            if (is_live(which.line)) lag = (std::max)(lag, options_.checkpoint_every);
            const time_point oldest = pending.checkpoints.front().second;
            pending.is_paused =
                has_enough_disks && now - oldest >= lag &&
                now - (std::max)(oldest, pending.last_progress) - lag < options_.patience;
        }
        std::erase_if(tracks_, [](const auto& each) { return each.second.checkpoints.empty(); });
    }

private:
    struct unstable {
        std::deque<std::pair<std::uint64_t, time_point>> checkpoints; ///< offset, creation time
        time_point last_progress = (time_point::min)();               ///< of replication
        bool is_paused = false;
    };

    worker_options options_;
    std::map<track, unstable> tracks_;
};

} // namespace joinery::stream::detail
