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
inline bool note_ping(peer_table& peers, const member& from) {
    constexpr int leaf_score = 4;    // early pings in a row
    constexpr int short_turn = 3;    // periods, in which a member of a mesh seldom comes back
    constexpr int longest_turn = 10; // periods of a leaf whose health is poor

    const duration period = peers.members.self.settings.probe_interval;
    const time_point now = peers.now();
    ping_history& pings = peers.record_of(from).pings;
    if (pings.last > now - period * 3 / 4) return false; // a retry, or part of a handshake
    const time_point previous = std::exchange(pings.last, now);
    const bool is_same_roster = std::exchange(pings.roster, from.roster_hash) == from.roster_hash;
    const int half_turn = static_cast<int>(peers.members.live_count() / 2);
    const int turn = (std::max)(half_turn, pings.is_leaf ? longest_turn : short_turn);

    if (from.roster_hash == peers.members.self.roster() || previous < now - turn * period)
        pings.score = 0;
    else if (is_same_roster)
        pings.score = previous >= now - short_turn * period
                          ? leaf_score
                          : (std::min)(pings.score + 1, leaf_score);
    const bool is_leaf = pings.score == leaf_score;
    return std::exchange(pings.is_leaf, is_leaf) != is_leaf;
}

} // namespace joinery::gossip::detail
