// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../membership/members.hpp"

#include <cstddef>
#include <cstdint>

namespace joinery::gossip::detail {

/// Delays readiness until a member has met all those that its peers know, because a presence
/// view shows only those. One peer's agreement is not enough: that peer may be joining too.
///
/// Invariant  the wait ends when each live member has reported this one's roster, or after
///            `max_idle_turns` intervals in which the roster has not grown.
/// Cost       O(members log members) a call, and a ping an interval to each member that differs.
class roster_wait {
public:
    void begin() { is_waiting_ = true; }
    bool is_waiting() const { return is_waiting_; }

    /// Runs from when the state is complete. `is_turn` is true once an interval.
    void attend(members& cluster, bool is_turn) {
        if (!is_waiting_) return;
        const bool is_first = !cluster.reported_rosters;
        if (is_first) cluster.reported_rosters.emplace();
        if (is_turn) ++idle_turns_;
        if (cluster.live_count() > max_live_) {
            max_live_ = cluster.live_count();
            idle_turns_ = 0;
        }
        const auto differing = differing_members(cluster);
        if (differing.empty() || idle_turns_ > max_idle_turns) {
            is_waiting_ = false;
            cluster.reported_rosters.reset();
        } else if ((is_first || is_turn) && !cluster.self.leaving) {
            for (const member* each : differing) cluster.self.ping_untimed(*each);
            cluster.sync_with(*differing[cluster.self.chance.below(differing.size())]);
        }
    }

private:
    static constexpr unsigned max_idle_turns = 10;

    static containers::column<member*> differing_members(members& cluster) {
        this_member& self = cluster.self;
        const std::uint32_t own = self.roster();
        // During the handshake, a peer does not count this member yet.
        const auto without_self = own - static_cast<std::uint32_t>(wire::mix(self.links.self.run));
        containers::column<member*> differing;
        if (!cluster.reported_rosters) return differing;
        auto& reported = *cluster.reported_rosters;
        for (const member_id each : self.links.roster.live()) {
            const auto hash = reported.find(each);
            if (hash == reported.end() || (hash->second != own && hash->second != without_self))
                differing.push_back(self.find(each));
        }
        return differing;
    }

    bool is_waiting_ = false;
    std::size_t max_live_ = 0;
    unsigned idle_turns_ = 0;
};

} // namespace joinery::gossip::detail
