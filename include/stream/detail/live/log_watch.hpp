// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../live_source.hpp"
#include "log_clocks.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Which logs hold the watermark of a partition back: those that are neither idle nor ended. The
/// owner decides this by its clock, and the result goes into a mark as its floor.
class log_watch {
public:
    /// The idle timeout of a log in a job without one. A stray file that matches the pattern would
    /// otherwise hold the windows up for ever.
    static constexpr std::chrono::minutes default_idle{1};

    /// A record of the log had a usable time.
    void heard(std::uint64_t log, gossip::time_point now) {
        if (const auto found = logs_.find(log); found != logs_.end()) {
            found->second.heard = now;
            found->second.is_active = true;
        }
    }

    /// Takes the source's list. Unless that `is_fresh`, any log may have grown since.
    void update(std::vector<log_status> all, bool is_fresh, gossip::duration idle,
                gossip::time_point now) {
        if (idle == gossip::duration(0)) idle = default_idle;
        const auto before = std::exchange(logs_, {});
        for (log_status& each : all) {
            const auto known = before.find(each.id);
            entry& next = logs_[each.id];
            next.heard = known == before.end() ? now : known->second.heard;
            const bool is_silent = each.has_ended || now >= next.heard + idle;
            next.is_active = !is_fresh || !each.is_caught_up || !is_silent;
            next.status = std::move(each);
        }
        is_fresh_ = is_fresh;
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
        if (logs_.empty() || !is_fresh_) return start_of_time;
        const log_status* least = slowest(clocks);
        return least != nullptr ? clocks.watermark_of(least->id) : clocks.greatest_watermark();
    }

private:
    struct entry {
        log_status status;
        gossip::time_point heard;
        bool is_active = true;
    };

    std::map<std::uint64_t, entry> logs_;
    bool is_fresh_ = false;
};

} // namespace joinery::stream::detail
