// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "this_member.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Greets the addresses where members may be, so that partitions heal: the silent seeds, the
/// members that died last, and the other dead. Each of these groups has its own turn, so many dead
/// names delay neither of the first two.
///
/// Cost       in a retry interval, a member greets at most one address of each group, and all
///            together greet an address about three times. No hint helps a member that knows nobody
///            or has a fixed list, so it greets all silent seeds, at first more often.
class member_search {
public:
    time_point deadline() const { return next_; }

    void greet(this_member& self) {
        const membership_config& settings = self.settings;
        std::vector<std::string> seeds;
        for (const std::string& seed : settings.seeds)
            if (seed != settings.address && !self.links.roster.is_live_at(seed))
                seeds.push_back(seed);
        duration wait = settings.retry_interval;
        if (self.links.roster.live().empty() || (!settings.hints && !seeds.empty())) {
            for (const std::string& seed : seeds) self.hello(seed);
            wait = (std::min)(wait, settings.probe_interval / 2 * (1U << doublings_));
            doublings_ = (std::min)(doublings_ + 1, max_doublings);
        } else {
            greet_some(self, seeds);
            doublings_ = 0;
        }
        next_ = self.now() + wait;
        greet_dead(self, seeds);
    }

private:
    static constexpr unsigned max_doublings = 4;
    static constexpr int recent_periods = 60; ///< the deaths of one partition lie within these

    static void greet_dead(this_member& self, const std::vector<std::string>& seeds) {
        containers::column<member*> dead;
        time_point latest = (time_point::min)();
        self.links.roster.for_each([&](member& each) {
            if (!each.listed || each.live() || each.known.status == member_status::left) return;
            if (std::find(seeds.begin(), seeds.end(), each.known.address) != seeds.end()) return;
            dead.push_back(&each);
            latest = (std::max)(latest, each.suspected);
        });
        const duration window = recent_periods * self.settings.probe_interval;
        std::vector<std::string> recent, earlier;
        for (const member* each : dead)
            (latest - each->suspected <= window ? recent : earlier).push_back(each->known.address);
        greet_some(self, std::move(recent));
        greet_some(self, std::move(earlier));
    }
    static void greet_some(this_member& self, std::vector<std::string> addresses) {
        const std::size_t live = self.links.roster.live().size();
        for (unsigned left = live == 0 ? 3 : 1; left > 0 && !addresses.empty(); --left) {
            if (live != 0 && !self.chance.chance(3 * addresses.size(), live + 1)) return;
            std::swap(addresses[self.chance.below(addresses.size())], addresses.back());
            self.hello(addresses.back());
            addresses.pop_back();
        }
    }

    time_point next_{};
    unsigned doublings_ = 0; ///< of the wait, while no hint helps
};

} // namespace joinery::gossip::detail
