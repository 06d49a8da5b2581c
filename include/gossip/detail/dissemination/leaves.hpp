// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../peer_table.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace joinery::gossip::detail {

/// Updates what the record says of whether a member is a *leaf*: one that reaches only a few
/// others, as the clients of a star do. Returns whether that has changed.
///
/// Each member pings all that it knows in turn. So a leaf comes back much sooner than this member
/// would, and each time with the same roster, which is not this member's. Early pings alone prove
/// nothing, since a suspect gets them from everybody. Nor does another roster, while members join.
inline bool note_ping(peer_table& peers, const member& from, std::uint32_t its_roster) {
    constexpr int short_turn = 3;    // periods; one ping within them makes a leaf
    constexpr int early_pings = 4;   // or so many in a row, each within half of a turn
    constexpr int longest_turn = 10; // periods of a leaf whose health is poor

    const duration period = peers.members.self.settings.probe_interval;
    const time_point now = peers.now();
    ping_history& pings = peers.record_of(from).pings;
    if (pings.last > now - period * 3 / 4) return false; // a retry, or part of a handshake
    const time_point previous = std::exchange(pings.last, now);
    const bool is_same_roster = std::exchange(pings.roster, its_roster) == its_roster;
    const auto is_within = [&](int periods) { return previous >= now - periods * period; };
    const int half_turn = static_cast<int>(peers.members.live_count() / 2);
    const bool was_leaf = pings.is_leaf;

    const bool is_early = is_within((std::max)(half_turn, was_leaf ? longest_turn : short_turn));
    if (!is_early || its_roster == peers.members.self.roster()) {
        pings.early = 0;
        pings.is_leaf = false;
    } else if (is_same_roster && !was_leaf) {
        pings.is_leaf = is_within(short_turn) || ++pings.early == early_pings;
    }
    return pings.is_leaf != was_leaf;
}

} // namespace joinery::gossip::detail
