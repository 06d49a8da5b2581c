// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_source.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The event times of a partition's several logs, which are read in turns.
///
/// Value      the least latest time of the logs that are neither idle nor ended, or the greatest if
///            there are none. Until the source has listed all logs, there is no such time.
class log_times {
    using clock = std::chrono::steady_clock;

public:
    /// Returns false if the log is not listed.
    bool on_record(std::uint64_t id, stream::timestamp time, clock::time_point now) {
        const auto [found, is_new] = logs_.try_emplace(id);
        found->second.latest = (std::max)(found->second.latest, time);
        found->second.last_record = now;
        found->second.is_holding = true;
        is_listed_ = is_listed_ && !is_new;
        return is_listed_;
    }
    /// Returns the log that is best read next; 0 if none has records.
    std::uint64_t on_listing(const std::vector<stream::log_status>& all, clock::time_point now,
                             clock::duration idle) {
        is_listed_ = !all.empty();
        if (!is_listed_) return 0;
        std::map<std::uint64_t, log> listed;
        std::uint64_t slowest = 0;
        for (const stream::log_status& each : all) {
            log& own = listed[each.id] =
                logs_.try_emplace(each.id, log{.last_record = now}).first->second;
            own.is_holding =
                !each.has_ended && !(each.is_caught_up && now >= own.last_record + idle);
            if (!each.is_caught_up && (slowest == 0 || own.latest < listed[slowest].latest))
                slowest = each.id;
        }
        logs_ = std::move(listed);
        return slowest;
    }
    stream::timestamp time_of(std::uint64_t id) const {
        const auto found = logs_.find(id);
        return found != logs_.end() ? found->second.latest : stream::start_of_time;
    }
    stream::timestamp time() const {
        stream::timestamp least = stream::end_of_time, greatest = stream::start_of_time;
        for (const auto& [id, each] : logs_) {
            if (each.is_holding) least = (std::min)(least, each.latest);
            greatest = (std::max)(greatest, each.latest);
        }
        return is_listed_ ? (std::min)(least, greatest) : stream::start_of_time;
    }

private:
    struct log {
        stream::timestamp latest = stream::start_of_time;
        clock::time_point last_record = {};
        bool is_holding = true;
    };

    std::map<std::uint64_t, log> logs_;
    bool is_listed_ = false;
};

} // namespace joinery::extras::detail
