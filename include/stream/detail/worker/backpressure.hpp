// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../live_key.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "holders.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>

namespace joinery::stream::detail {

/// Pauses the tracks that are ahead of their copies, which bounds what a takeover has to repeat.
///
/// State      the cuts that were made here and are not stable, with their times.
/// Value      a track pauses while one of these is older than half of `patience`, and in a live job
///            than `checkpoint_every`. Copies that are missing or make no progress pause nothing.
template <class Holders = holders>
class backpressure {
public:
    using time_point = gossip::time_point;

    explicit backpressure(worker_options options) : options_(std::move(options)) {}

    void made(const track& which, std::uint64_t offset, time_point now) {
        tracks_[which].cuts.emplace_back(offset, now);
    }
    bool pauses(const track& which) const {
        const auto at = tracks_.find(which);
        return at != tracks_.end() && at->second.pauses;
    }

    /// `is_sending`: answers are on their way to other workers.
    void look(const progress& known, const Holders& live_workers, bool is_sending, time_point now) {
        const bool has_disks = live_workers.disks() >= options_.copies;
        for (auto& [which, its] : tracks_) {
            const std::uint64_t stable = known.stable(which).offset;
            for (; !its.cuts.empty() && its.cuts.front().first <= stable; its.cuts.pop_front())
                its.moved = now;
            if (its.cuts.empty()) continue;
            // A worker whose disk is full goes on fetching.
            const bool is_refused =
                std::ranges::any_of(live_workers.of(which), [](const auto& each) {
                    return each.claim.offered.offset != 0;
                });
            if (is_sending && !is_refused) its.moved = now;
            gossip::duration lag = options_.patience / 2;
            if (is_live(which.line)) lag = (std::max)(lag, options_.checkpoint_every);
            const time_point oldest = its.cuts.front().second;
            its.pauses = has_disks && now - oldest >= lag &&
                         now - (std::max)(oldest, its.moved) - lag < options_.patience;
        }
        std::erase_if(tracks_, [](const auto& each) { return each.second.cuts.empty(); });
    }

private:
    struct unstable {
        std::deque<std::pair<std::uint64_t, time_point>> cuts; ///< offset, when it was made
        time_point moved = (time_point::min)(); ///< the last sign that the copies advance
        bool pauses = false;
    };

    worker_options options_;
    std::map<track, unstable> tracks_;
};

} // namespace joinery::stream::detail
