// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "ownership.hpp"

#include <algorithm>
#include <cstdint>
#include <vector>

namespace joinery::shards::detail {

/// What has passed between this member and another about one shard.
struct view {
    contact of;
    causal_context reported = {}; ///< last; for the lag it outlives the channel
    std::uint64_t owed = 0;       ///< so many dots were here at owed_since, and it lacked some
    time_point owed_since = origin;

    /// On the present channel.
    struct exchange {
        causal_context awaited = {}; ///< an earlier report, pulled at `due` unless it has arrived
        time_point due = origin;
        time_point answered_at = {}; ///< its last pull
        std::uint64_t bytes = 0;     ///< of its copy
        std::uint64_t offer = 0;     ///< its handoff, until that is confirmed
        std::uint64_t told = 0;      ///< the version of the copy whose context it has been sent
        std::uint64_t compared = 0;  ///< the same for the digest
        digest sent_digest = {};
        bool is_heard = false;
        bool is_first = false;      ///< `awaited` is its first report, or the first after a refresh
        bool has_confirmed = false; ///< the own offer
        bool is_refused = false;    ///< its last answer has values or stamps that cannot be taken
        bool differs = false;       ///< in data, with equal contexts
        bool has_id = false;        ///< as an owner it was sent a spare id, or has sent one
    } now = {};
};

/// What this member knows of the other copies of each shard, and so how good its own are.
class views {
public:
    explicit views(const site& its) : at_(its), all_(its.env.layout.shards) {}

    /// References stay valid until a view of the shard is added.
    view& of(shard_id shard, member who) {
        auto& all = all_[shard];
        const auto at = std::ranges::find(all, who, [](const view& each) { return each.of.who; });
        return renewed(at != all.end() ? *at : all.emplace_back(view{at_.peers.contact_of(who)}));
    }
    template <class F>
    void for_each(shard_id shard, F f) {
        for (view& each : all_[shard]) f(renewed(each));
    }

    bool is_complete(shard_id shard) const {
        return !at_.table.founding.empty() && at_.table.founding.leq(at_.store[shard].context);
    }
    grade grade_of(shard_id shard) {
        if (at_.ownership.owners(shard).size() > 1 && !reaches_other_owner(shard))
            return is_complete(shard) ? grade::complete : grade::partial;
        // None of these falls, and only a change of one makes a copy lose what it has caught up on.
        const std::uint64_t epoch = at_.peers.channels_begun() + at_.ownership.changes() +
                                    at_.table.founding.tally() + at_.store[shard].drops() +
                                    absences_;
        if (caught_up_in_[shard] == epoch) return grade::current;
        if (!is_complete(shard)) return grade::partial;
        if (!at_.ownership.owns(shard)) return grade::complete;
        bool has_all = true;
        for (const member who : at_.ownership.owners(shard)) {
            if (who == self || has_first_report(shard, who)) continue;
            if (at_.peers.is_reachable(who)) return grade::complete;
            has_all = false;
        }
        if (has_all) caught_up_in_[shard] = epoch;
        return grade::current;
    }
    /// What this member has reported no longer shows that a copy is current.
    void mark_stale(member who) {
        peer& its = at_.peers[who];
        if (!its.has_spoken) return;
        its.refresh.is_stale = true;
        its.refresh.asked = 0;
        ++absences_;
    }
    bool reaches_other_owner(shard_id shard) const {
        return std::ranges::any_of(at_.ownership.owners(shard), [&](member who) {
            return who != self && at_.peers.is_reachable(who);
        });
    }
    bool has_heard_owners(shard_id shard) {
        return std::ranges::all_of(at_.ownership.owners(shard), [&](member who) {
            return who == self || of(shard, who).now.is_heard;
        });
    }

    /// Why this member's copy cannot serve a call; none if it can.
    reason objection(shard_id shard, const request& asked) {
        if (at_.env.is_starting() && at_.ownership.owns(shard) && !has_heard_owners(shard))
            return reason::starting;
        if (grade_of(shard) < asked.need)
            return at_.table.founding.empty() ? reason::not_founded : reason::unavailable;
        const causal_context& mine = at_.store[shard].context;
        const token& after = asked.after;
        if (after.shard == shard && after.number != 0 &&
            !(mine.contains({after.writer, after.number}) && contains_all(mine, more_dots(after))))
            return reason::behind_token;
        return contains_all(mine, asked.preferred) ? reason::none : reason::behind_token;
    }

private:
    view& renewed(view& its) const {
        if (!at_.peers.is_open(its.of)) {
            its.of = at_.peers.contact_of(its.of.who);
            its.now = {};
        }
        return its;
    }
    bool has_first_report(shard_id shard, member who) {
        auto& its = of(shard, who).now;
        its.is_first = its.is_first && !its.awaited.leq(at_.store[shard].context);
        return its.is_heard && !its.is_first && !at_.peers[who].refresh.is_stale;
    }

    site at_;
    std::vector<std::vector<view>> all_;
    std::vector<std::uint64_t> caught_up_in_ = std::vector<std::uint64_t>(all_.size());
    std::uint64_t absences_ = 0;
};

} // namespace joinery::shards::detail
