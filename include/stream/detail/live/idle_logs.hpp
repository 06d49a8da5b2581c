// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../live_source.hpp"
#include "log_clocks.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Detects idle and ended logs, which do not hold a partition's watermark back. The result depends
/// on the owner's clock, so it is recorded in a mark, as its floor.
class idle_logs {
public:
    /// The idle timeout of a log in a job without one. A stray file that matches the pattern would
    /// otherwise hold the windows up for ever.
    static constexpr std::chrono::minutes default_idle{1};

    /// A record of the selected log had a usable time.
    void record_activity(const log_clocks& clocks, gossip::time_point now) {
        if (const auto found = logs_.find(clocks.selected()); found != logs_.end()) {
            entry& log = found->second;
            log.last_activity = now;
            log.is_active = has_activity_ = true;
            log.status.is_caught_up = false;
            if (clocks.current().watermark > clocks.watermark())
                log.initial_watermark = start_of_time;
        }
    }

    /// Takes the source's list. Unless that `is_fresh`, any log may have grown since. A new log
    /// that was last written before `idle_before` is silent already. If that is end_of_time,
    /// the floor waits for a record, so that a run without new input seals nothing.
    void update(std::vector<log_status> all, bool is_fresh, const log_clocks& clocks,
                gossip::time_point now, timestamp idle_before) {
        is_fresh_ = is_fresh && !all.empty() && (has_activity_ || idle_before != end_of_time);
        if (all.empty()) return;
        gossip::duration idle = clocks.current().windows.idle;
        if (idle == gossip::duration(0)) idle = default_idle;
        auto before = std::exchange(logs_, {});
        const timestamp reached = before.empty() ? start_of_time : clocks.greatest_watermark();
        for (log_status& each : all) {
            const bool is_old = each.written && *each.written < idle_before;
            logs_.insert(before.extract(each.id));
            const entry first{{}, is_old ? now - idle : now, reached};
            entry& next = logs_.try_emplace(each.id, first).first->second;
            const bool is_silent = each.has_ended || now >= next.last_activity + idle;
            next.is_active = !is_fresh || !each.is_caught_up || !is_silent;
            next.status = std::move(each);
        }
    }

    std::size_t size() const { return logs_.size(); }
    const log_status* find(std::uint64_t log) const {
        const auto found = logs_.find(log);
        return found == logs_.end() ? nullptr : &found->second.status;
    }

    /// The active log with the least watermark, or null.
    const log_status* slowest(const log_clocks& clocks, bool needs_input = false) const {
        const log_status* least = nullptr;
        for (const auto& [log, each] : logs_) {
            if (!each.is_active || (needs_input && each.status.is_caught_up)) continue;
            if (least == nullptr || clocks.watermark_of(log) < clocks.watermark_of(least->id))
                least = &each.status;
        }
        return least;
    }
    /// How far the partition's watermark may rise.
    timestamp floor(const log_clocks& clocks) const {
        if (!is_fresh_) return start_of_time;
        timestamp least = clocks.greatest_watermark();
        for (const auto& [log, each] : logs_) {
            if (!each.is_active) continue;
            const timestamp assumed =
                each.status.is_caught_up ? each.initial_watermark : start_of_time;
            least = (std::min)(least, (std::max)(clocks.watermark_of(log), assumed));
        }
        return least;
    }

private:
    struct entry {
        log_status status;
        gossip::time_point last_activity;
        /// The greatest watermark when it appeared, until its records give it one. Otherwise a
        /// series of empty files would keep the partition where it is.
        timestamp initial_watermark;
        bool is_active = true;
    };

    std::map<std::uint64_t, entry> logs_;
    bool is_fresh_ = false;
    bool has_activity_ = false;
};

} // namespace joinery::stream::detail
