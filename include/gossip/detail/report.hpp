// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../statistics.hpp"
#include "engine_parts.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The counters, and how everything stands now.
inline statistics report(const engine_parts& of) {
    const peer_table& peers = of.peers;
    statistics all = peers.stats;
    all.membership = peers.members.self.counts;
    all.health = peers.detector().health();
    all.dropped_events = peers.members.self.events.dropped();
    all.refused_peers = peers.members.self.counts.refused_members;
    std::uint64_t* const by_status[] = {&all.members_alive, &all.members_suspect, &all.members_dead,
                                        &all.members_left};
    peers.roster().for_each([&](const member& each) {
        if (each.listed) ++*by_status[static_cast<std::size_t>(each.known.status)];
    });
    all.relay_bytes = of.dissemination.relay.bytes();
    all.relay_bytes_max = peers.settings.relay_bytes;
    all.outgoing = peers.members.self.links.queue.size() + peers.payload.size();
    all.least_send_window = peers.payload.least_window();
    all.dropped_outgoing += peers.members.self.links.queue.dropped();
    all.outgoing_max = peers.settings.max_outgoing;
    all.pulls_waiting = of.dissemination.pulls.size();
    all.pulls_waiting_max = peers.settings.max_pulls;
    return all;
}

/// How far an engine is behind each live member.
inline std::vector<lag> lags(engine_parts& of) {
    std::vector<lag> all;
    for (const member_id each : of.peers.roster().live()) {
        const member& m = *of.peers.find(each);
        lag made{m.known.name, m.known.address, 0, of.peers.now() - m.heard, m.known.round_trip};
        for (const item_range& range : of.peers.record_of(m).adverts)
            of.dissemination.relay.for_each_wanted(
                range, [&](std::uint64_t) { return ++made.deltas < of.peers.settings.max_pulls; });
        all.push_back(std::move(made));
    }
    return all;
}

} // namespace joinery::gossip::detail
