// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../gossip/peer.hpp"
#include "../../progress.hpp"
#include "../../worker_event.hpp"
#include "../job/holders.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Exchanges the run_reports of a live job: clocks, and partitions that have stopped.
///
/// State      the clock that each run reported last, and when that was seen here.
/// Value      a clock is reported four times in `tolerance`, which bounds the error of comparing.
class run_watch {
public:
    /// With a tolerance of 0, clocks are not compared.
    explicit run_watch(std::chrono::milliseconds tolerance) : tolerance_(tolerance) {}

    void look(auto& book, const holders& there, std::map<std::uint32_t, contradiction> stopped_here,
              timestamp clock, gossip::time_point now) {
        if (tolerance_.count() != 0 && now >= next_clock_) {
            own_.clock = clock;
            next_clock_ = now + tolerance_ / 4;
        }
        own_.stopped = std::move(stopped_here);
        const auto* said = book.state().reports.find(book.self());
        if (said == nullptr ? own_ != run_report{} : said->value() != std::vector{own_})
            book.assign(&progress::reports, book.self(), own_);

        stopped_ = book.stopped();
        std::map<crdt::replica_id, sample> samples;
        for (const holders::holder& each : there.all()) {
            const auto* its = book.state().reports.find(each.run);
            if (its == nullptr || its->value().empty()) continue;
            const run_report report = its->value().back();
            if (each.word.line == book.word().line)
                stopped_.insert(report.stopped.begin(), report.stopped.end());
            if (each.run == book.self() || report.clock == start_of_time) continue;
            const auto known = samples_.find(each.run);
            const bool is_new = known == samples_.end() || known->second.clock != report.clock;
            samples[each.run] = is_new ? sample{report.clock, now} : known->second;
        }
        samples_ = std::move(samples);
        if (!std::exchange(differs_, most_differ(clock, now)) && differs_)
            book.tell(worker_event_kind::clock_differs);
    }

    /// The partitions of this line that a run which is there has stopped.
    const std::map<std::uint32_t, contradiction>& stopped() const { return stopped_; }
    /// Whether this clock differs from those of most runs.
    bool clock_differs() const { return differs_; }

private:
    struct sample {
        timestamp clock;
        gossip::time_point seen;
    };

    bool most_differ(timestamp clock, gossip::time_point now) const {
        std::size_t others = 0;
        for (const auto& [run, each] : samples_) {
            const auto since = std::chrono::floor<std::chrono::milliseconds>(now - each.seen);
            if (std::chrono::abs(each.clock + since - clock) > tolerance_) ++others;
        }
        return tolerance_.count() != 0 && 2 * others > samples_.size() + 1;
    }

    std::chrono::milliseconds tolerance_;
    run_report own_;
    gossip::time_point next_clock_{};
    std::map<crdt::replica_id, sample> samples_;
    std::map<std::uint32_t, contradiction> stopped_;
    bool differs_ = false;
};

} // namespace joinery::stream::detail
