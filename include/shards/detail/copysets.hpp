// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../gossip/placement.hpp"
#include "format.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::shards::detail {

/// A placement in which the shards of one primary share their other owners, the followers.
///
/// Value      rendezvous hashing gives each shard its primary and its followers' zones, and each
///            member a quota of shards to follow. The members form a ring by the hashes of their
///            names, and fill their quotas with the shards of the nearest primaries.
/// Invariant  the result is part of the format: all members and releases must compute the same.
/// Cost       O((shards + members) * members) a pass; O(log shards) passes.
/// Source     Copysets, Cidon et al. 2013; bounded loads, Mirrokni et al. 2018.
class copysets {
public:
    /// Precondition: `base` outlives it, and has the layout's replicas.
    copysets(const gossip::placement& base, const layout& its)
        : base_(base), members_(base.places().size()), followers_(its.shards) {
        const std::size_t owners = std::min<std::size_t>(its.replicas, members_.size());
        for (shard_id shard = 0; owners > 1 && shard < its.shards; ++shard) {
            const std::vector<std::size_t> ranked = base.order(shard);
            members_[ranked[0]].shards.push_back(shard);
            for (std::size_t i = 1; i < owners; ++i, ++vacancies_) {
                followers_[shard].push_back({ranked[i]});
                ++members_[ranked[i]].quota;
            }
        }
        std::vector<std::size_t> ring;
        while (ring.size() < members_.size()) ring.push_back(ring.size());
        std::ranges::stable_sort(ring, {}, [&](std::size_t who) {
            return wire::content_hash64(bytes_of(base.places()[who].name));
        });
        // The members with room may already own the shards that are left, so the quotas grow.
        for (std::size_t growth = 1; vacancies_ != 0; growth *= 2) {
            fill(ring);
            for (member_load& each : members_)
                each.quota = std::min<std::size_t>(each.quota + growth * (each.quota / 32 + 1),
                                                   2 * followers_.size());
        }
    }

    /// As gossip::placement::order, whose order it keeps among the followers and among the rest.
    std::vector<std::size_t> order(shard_id shard) const {
        std::vector<std::size_t> all = base_.order(shard);
        if (!all.empty())
            std::stable_partition(all.begin() + 1, all.end(),
                                  [&](std::size_t who) { return follows(shard, who); });
        return all;
    }

private:
    struct member_load {
        std::vector<shard_id> shards; ///< of which it is the primary
        std::size_t quota = 0;
        std::size_t followed = 0;
    };
    struct follower {
        std::size_t who = 0; ///< while vacant, a member of the zone that is needed
        bool is_vacant = true;
    };

    /// Neighbours follow each other, so that pushes and acknowledgements share datagrams.
    void fill(const std::vector<std::size_t>& ring) {
        for (std::size_t distance = 1; 2 * distance <= ring.size() && vacancies_ != 0; ++distance)
            for (const std::size_t offset : {distance, ring.size() - distance})
                for (std::size_t at = 0; at < ring.size(); ++at)
                    assign(ring[at], ring[(at + offset) % ring.size()]);
    }
    /// A member may miss its quota by an eighth either way, if that saves the primary a peer.
    void assign(std::size_t primary, std::size_t who) {
        member_load& its = members_[who];
        const std::size_t slack = its.quota / 8;
        std::vector<follower*> open;
        for (const shard_id shard : members_[primary].shards)
            if (follower* found = vacancy(shard, who)) open.push_back(found);
        if (its.followed + open.size() > its.quota + slack)
            open.resize(its.followed + slack < its.quota ? its.quota - its.followed : 0);
        for (follower* each : open) *each = {who, false};
        its.followed += open.size();
        vacancies_ -= open.size();
    }
    follower* vacancy(shard_id shard, std::size_t who) {
        for (follower& each : followers_[shard])
            if (each.is_vacant && base_.places()[each.who].zone == base_.places()[who].zone)
                return follows(shard, who) ? nullptr : &each;
        return nullptr;
    }
    bool follows(shard_id shard, std::size_t who) const {
        return std::ranges::any_of(followers_[shard], [&](const follower& each) {
            return !each.is_vacant && each.who == who;
        });
    }

    const gossip::placement& base_;
    std::vector<member_load> members_;             ///< by position in base_.places()
    std::vector<std::vector<follower>> followers_; ///< by shard
    std::size_t vacancies_ = 0;
};

} // namespace joinery::shards::detail
