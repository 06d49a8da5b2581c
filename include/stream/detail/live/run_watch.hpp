// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../gossip/peer.hpp"
#include "../../progress.hpp"
#include "../worker/holders.hpp"
#include "../worker/shared_progress.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Exchanges the run_reports of a live job: clocks, and partitions that have stopped.
///
/// State      the clocks that each run reported last, relative to the steady clock here.
/// Value      a clock is reported four times in `tolerance`, which bounds the error of comparing.
template <class = void> // so that only a program with a worker compiles it
class basic_run_watch {
public:
    /// With a tolerance of 0, clocks are not compared.
    explicit basic_run_watch(std::chrono::milliseconds tolerance) : tolerance_(tolerance) {}

    void look(shared_progress& shared, const holders& live_workers,
              std::map<std::uint32_t, contradiction> stopped_here, timestamp clock,
              gossip::time_point now) {
        if (tolerance_.count() != 0 && now >= next_clock_) {
            own_.clock = clock;
            next_clock_ = now + tolerance_ / 4;
        }
        own_.stopped = std::move(stopped_here);
        const auto* said = shared.state().reports.find(shared.self());
        if (said == nullptr ? own_ != run_report{} : said->value() != std::vector{own_})
            shared.assign(&progress::reports, shared.self(), own_);

        stopped_ = shared.stopped();
        std::erase_if(clocks_,
                      [&](auto& each) { return !shared.state().reports.contains(each.first); });
        for (auto& [run, each] : clocks_) each.is_there = false;
        for (const holders::holder& each : live_workers.all()) {
            const auto* its = shared.state().reports.find(each.run);
            if (its == nullptr || its->value().empty()) continue;
            const run_report report = its->value().back();
            if (each.info.line == shared.info().line)
                stopped_.insert(report.stopped.begin(), report.stopped.end());
            if (each.run != shared.self() && report.clock != start_of_time)
                clocks_[each.run].observe(report.clock, now);
        }
        differs_ = most_differ(clock, now);
        if (!differs_) agreed_ = now;
    }

    /// The partitions of this line that a run which is there has stopped.
    const std::map<std::uint32_t, contradiction>& stopped() const { return stopped_; }
    /// Whether this clock differed from those of most runs at the last look.
    bool clock_differs() const { return differs_; }
    /// The same for several reports, since the first one of a run may be old.
    bool keeps_differing(gossip::time_point now) const {
        return differs_ && now >= agreed_ + tolerance_ / 2;
    }
    /// The same for a new reading.
    bool most_differ(timestamp clock, gossip::time_point now) const {
        std::size_t all = 1, others = 0;
        for (const auto& [run, each] : clocks_) {
            if (!each.is_there) continue;
            ++all;
            if (std::chrono::abs(each.at(now) - clock) > tolerance_) ++others;
        }
        return tolerance_.count() != 0 && 2 * others > all;
    }

private:
    // A report that is delayed makes a clock seem behind, so the best of the last four counts.
    struct remote_clock {
        static std::chrono::milliseconds steady(gossip::time_point now) {
            return std::chrono::floor<std::chrono::milliseconds>(now.time_since_epoch());
        }
        void observe(timestamp reported, gossip::time_point now) {
            is_there = true;
            if (std::exchange(last, reported) == reported) return;
            if (origins.size() == 4) origins.erase(origins.begin());
            origins.push_back(reported - steady(now));
        }
        timestamp at(gossip::time_point now) const {
            return *std::ranges::max_element(origins) + steady(now);
        }

        timestamp last = start_of_time;
        std::vector<timestamp> origins; ///< its reading when the steady clock here was 0
        bool is_there = false;
    };

    std::chrono::milliseconds tolerance_;
    run_report own_;
    gossip::time_point next_clock_{};
    std::map<crdt::replica_id, remote_clock> clocks_;
    std::map<std::uint32_t, contradiction> stopped_;
    gossip::time_point agreed_{}; ///< the last look at which it did not differ
    bool differs_ = false;
};
using run_watch = basic_run_watch<>;

} // namespace joinery::stream::detail
