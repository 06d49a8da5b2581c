// SPDX-License-Identifier: Apache-2.0
#pragma once

// What a node shows of itself.

#include "../../gossip/statistics.hpp"
#include "../status.hpp"
#include "dispatch.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// That have written to this member's copy.
inline std::size_t count_ids(const site& at, shard_id shard) {
    std::size_t count = 0;
    crdt::replica_id previous;
    for (const auto& run : at.store[shard].context.intervals())
        if (std::exchange(previous, run.replica) != run.replica &&
            at.table.founding.last(run.replica) == 0)
            ++count;
    return count;
}

/// No voter is absent, because nothing waits for a majority of the table.
inline gossip::id_statistics id_statistics_of(const dispatch& parts) {
    std::size_t most = 0;
    for (shard_id shard = 0; shard < parts.at.env.layout.shards; ++shard)
        most = (std::max)(most, count_ids(parts.at, shard));
    return {.replica_ids = most,
            .spare_ids = parts.spares.size(),
            .ids_inherited = parts.spares.inherited,
            .ids_dropped = parts.spares.dropped};
}

/// Without the owners' names and the ids.
inline shard_status copy_status(dispatch& parts, shard_id shard) {
    const copy& mine = parts.at.store[shard];
    shard_status made{.owned = parts.at.ownership.owns(shard),
                      .held = !mine.context.empty(),
                      .grade = parts.views.grade_of(shard),
                      .spaces = mine.spaces().size()};
    // Just after a start no other owner is reachable, which is no sign of having caught up.
    if (parts.views.objection(shard, {.need = grade::partial}) == reason::starting)
        made.grade = (std::min)(made.grade, grade::complete);
    made.incoming =
        made.owned && (made.grade == grade::partial || parts.replication.is_pulling(shard));
    return made;
}

inline shard_status status_of(dispatch& parts, shard_id shard) {
    const site& at = parts.at;
    shard_status made = copy_status(parts, shard);
    for (const member who : at.ownership.owners(shard)) made.owners.push_back(at.peers[who].name);
    made.ids = count_ids(at, shard);
    return made;
}

inline status status_of(dispatch& parts) {
    const site& at = parts.at;
    status made{.shards = at.env.layout.shards,
                .replicas = at.env.layout.replicas,
                .founded = !at.table.founding.empty(),
                .ready = parts.lifecycle.is_ready(),
                .zones_unequal = parts.lifecycle.are_zones_unequal(),
                .disk_behind = at.store.log.is_behind(),
                .unavailable = parts.lifecycle.unavailable(),
                .open_calls = parts.router.open_calls(),
                .log_bytes = at.store.log.bytes(),
                .unsynced_bytes = at.store.log.unsynced_bytes(),
                .counters = at.env.counters};
    std::vector<std::size_t> owned(at.peers.size());
    for (shard_id shard = 0; shard < made.shards; ++shard) {
        for (const member who : at.ownership.owners(shard)) ++owned[who];
        const shard_status its = copy_status(parts, shard);
        made.current += its.grade == grade::current ? 1 : 0;
        made.partial += its.owned && its.grade == grade::partial ? 1 : 0;
        made.incoming += its.incoming ? 1 : 0;
        made.outgoing += its.held && !its.owned ? 1 : 0;
        made.spaces += its.spaces;
    }
    made.owned = owned[self];
    std::vector<lag> lags = parts.replication.lags();
    for (member who = 0; who < at.peers.size(); ++who) {
        made.queued_bytes += at.peers.backlog(who);
        const auto listed = at.ownership.listed().find(at.peers[who].name);
        if (listed == at.ownership.listed().end()) continue;
        const auto& [name, its] = *listed;
        lags[who].name = name;
        made.members.push_back({name, its.zone, its.weight, its.is_draining,
                                at.peers.is_reachable(who), owned[who], std::move(lags[who])});
    }
    std::ranges::sort(made.members, {}, &member_status::name);
    return made;
}

} // namespace joinery::shards::detail
