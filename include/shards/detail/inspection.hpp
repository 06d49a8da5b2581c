// SPDX-License-Identifier: Apache-2.0
#pragma once

// What a node shows of itself.

#include "../status.hpp"
#include "dispatch.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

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
    const causal_context writes = at.store[shard].context.difference(at.table.founding);
    const auto runs = writes.intervals();
    for (std::size_t i = 0; i < runs.size(); ++i)
        made.ids += i == 0 || runs[i].replica != runs[i - 1].replica ? 1U : 0U;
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
