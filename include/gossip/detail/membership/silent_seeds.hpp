// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "this_member.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>

namespace joinery::gossip::detail {

/// Reports the seeds of a member that has never met anybody. A seed that refuses a greeting does
/// not answer it, so only silence shows a wrong secret, label or address.
///
/// State      for each seed, when it is to be reported.
/// Invariant  a seed is reported once, and never if it is this member's own address.
class silent_seeds {
public:
    void on_member() {
        has_met_ = true;
        due_.clear();
    }
    void on_own_address(std::string_view seed) {
        if (const auto found = due_.find(std::string(seed)); found != due_.end())
            found->second = never;
    }
    /// To be called whenever the seeds have been greeted.
    void report(this_member& self) {
        if (has_met_) return;
        const membership_config& settings = self.settings;
        due_.erase_if([&](const auto& each) {
            return std::find(settings.seeds.begin(), settings.seeds.end(), each.first) ==
                   settings.seeds.end();
        });
        const duration timeout = (std::max)(least_silence, min_periods * settings.probe_interval);
        for (const std::string& seed : settings.seeds) {
            if (seed == (settings.address.empty() ? settings.name : settings.address)) continue;
            time_point& due = due_.try_emplace(seed, self.now() + timeout).first->second;
            if (self.now() < due || awaits_admission(self)) continue;
            self.events.tell({event_kind::member_unreachable, {}, seed, {}, 0, {"seed"}});
            due = never;
        }
    }

private:
    static constexpr time_point never = (time_point::max)();
    static constexpr duration least_silence = std::chrono::seconds(30);
    static constexpr int min_periods = 7; ///< enough for four greetings and their answers

    static bool awaits_admission(this_member& self) {
        bool is_waiting = false;
        self.links.roster.for_each([&](const member& each) { is_waiting |= each.waits; });
        return is_waiting;
    }

    containers::tree_map<std::string, time_point> due_;
    bool has_met_ = false;
};

} // namespace joinery::gossip::detail
