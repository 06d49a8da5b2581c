// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../job_wait.hpp"
#include "event_queue.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The conditions that block a worker. Its wait events and its status both come from this list.
///
/// Invariant  a wait ends unless it is noted again before each report, so none outlives its cause.
class wait_list {
public:
    /// The delay before a wait is reported, in multiples of `patience`.
    enum grace : std::uint8_t { at_once = 0, soon = 1, if_long = 5 };
    using optional_partition = std::optional<std::uint32_t>;

    explicit wait_list(gossip::duration patience) : patience_(patience) {}

    void note(wait_reason reason, optional_partition p, grace after,
              const std::string& detail = {}) {
        entry& wait = waits_[{reason, p}];
        wait.is_noted = true;
        wait.after = after;
        wait.detail = detail;
    }

    /// Raises an event for each wait that has outlasted its grace period, changed or ended.
    void report(event_queue& events, gossip::time_point now) {
        std::erase_if(waits_, [&](const auto& each) {
            const auto& [reason, p] = each.first;
            if (!each.second.is_noted && each.second.shown)
                events.push(worker_event_kind::wait_ended, p,
                            std::string(name_of(reason)) +
                                (p ? ", partition " + std::to_string(*p) : ""));
            return !each.second.is_noted;
        });
        for (auto& [key, wait] : waits_) {
            wait.is_noted = false;
            if (!wait.since) wait.since = now;
            if (now < *wait.since + int{wait.after} * patience_ || wait.shown == wait.detail)
                continue;
            wait.shown = wait.detail;
            const worker_event_kind kind = event_of(key.first);
            events.push(kind, key.second,
                        kind == worker_event_kind::waiting ? describe(key, wait.detail)
                                                           : wait.detail);
        }
    }

    std::vector<job_wait> shown(gossip::time_point now) const {
        std::vector<job_wait> all;
        for (const auto& [key, wait] : waits_)
            if (wait.shown)
                all.push_back({key.first, key.second, describe(key, *wait.shown),
                               std::chrono::floor<std::chrono::milliseconds>(now - *wait.since)});
        return all;
    }

private:
    using wait_key = std::pair<wait_reason, optional_partition>;
    struct entry {
        bool is_noted = false;
        grace after = at_once;
        std::string detail;
        std::optional<gossip::time_point> since;
        std::optional<std::string> shown; ///< the detail of its last event
    };

    static worker_event_kind event_of(wait_reason reason) {
        switch (reason) {
            case wait_reason::state_lost: return worker_event_kind::state_lost;
            case wait_reason::clock: return worker_event_kind::clock_differs;
            case wait_reason::copies: return worker_event_kind::copies_missing;
            case wait_reason::window: return worker_event_kind::window_waits;
            default: return worker_event_kind::waiting;
        }
    }
    static std::string describe(const wait_key& key, const std::string& detail) {
        constexpr std::array<const char*, wait_reasons> verbs{
            "waits for its source",
            "waits for the sink",
            "waits for its disk",
            "cannot continue",
            "has stopped",
            "has a clock that differs from those of most workers",
            "pauses until a checkpoint has its copies",
            "has sealed panes that no reachable worker hands out",
            "waits for more disks",
            "waits for the archive",
            "waits for a takeover",
            "holds the next window up"};
        return (key.second ? "partition " + std::to_string(*key.second) + " " : "this worker ") +
               verbs[static_cast<std::size_t>(key.first)] + (detail.empty() ? "" : ": " + detail);
    }

    gossip::duration patience_;
    std::map<wait_key, entry> waits_;
};

} // namespace joinery::stream::detail
