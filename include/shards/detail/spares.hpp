// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "views.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

namespace joinery::shards::detail {

/// Replica ids that their writers have released. A coordinator continues one instead of adding a
/// new id to every space that it writes. Each owner gets one, because any of them may coordinate
/// while the first waits for a report.
///
/// State      for each shard, the last dot of each spare id; in memory only.
/// Invariant  an id is in one process at most: it is sent once, and lost if the channel closes. It
///            is continued only on a copy with all its writes, so a mark still covers the earlier
///            writes of its id.
class spares {
public:
    static constexpr std::size_t max_per_shard = 16;

    spares(const site& its, detail::views& known) : at_(its), views_(known) {}

    std::uint64_t inherited = 0;
    std::uint64_t dropped = 0;

    bool empty() const { return pools_.empty(); }
    std::size_t size() const {
        std::size_t sum = 0;
        for (const auto& [shard, its] : pools_) sum += its.ids.size();
        return sum;
    }

    /// Makes the copy's id a spare, unless a later start could find it in the log.
    void release(shard_id shard) {
        if (at_.store.logs_ids) return;
        copy& mine = at_.store[shard];
        if (mine.id.value != 0 && mine.last != 0) add(shard, {mine.id, mine.last});
        mine.id = {};
        forward(shard);
    }
    /// Gives the copy a spare id. False if there is none that it can continue.
    bool inherit(shard_id shard) {
        const auto found = pools_.find(shard);
        if (found == pools_.end()) return false;
        copy& mine = at_.store[shard];
        auto& ids = found->second.ids;
        const auto usable = std::ranges::find_if(ids, is_usable_on{mine});
        if (usable == ids.end()) return false;
        mine.id = usable->replica;
        mine.last = usable->counter;
        ids.erase(usable);
        if (ids.empty()) pools_.erase(found);
        ++inherited;
        return true;
    }
    void on(member from, const spare& came) {
        add(came.shard, came.last).received_at = at_.env.now;
        if (at_.ownership.owns(came.shard, from)) views_.of(came.shard, from).now.has_id = true;
        forward(came.shard);
    }

    /// Sends the shard's spares where they are needed. False while a recipient has yet to answer.
    bool forward(shard_id shard) {
        const auto found = pools_.find(shard);
        if (found == pools_.end()) return true;
        const bool stays = at_.ownership.owns(shard) && !at_.peers[self].is_leaving;
        const bool is_done =
            stays ? share(shard, found->second.ids) : hand_off(shard, found->second);
        if (found->second.ids.empty()) pools_.erase(found);
        return is_done;
    }
    void forward_all() {
        for (auto at = pools_.begin(); at != pools_.end();) forward(at++->first);
    }
    /// Whether a member that is leaving still has spares that another can take.
    bool has_outgoing() const {
        const auto can_go = [&](const auto& each) { return recipient(each.first) != self; };
        return at_.peers[self].is_leaving && std::ranges::any_of(pools_, can_go);
    }

private:
    struct pool {
        std::vector<crdt::dot> ids; ///< oldest first; not empty
        time_point received_at;
    };
    struct is_usable_on {
        const copy& mine;
        bool operator()(const crdt::dot& last) const {
            return mine.has_exactly(last.replica, last.counter);
        }
    };

    /// A full pool drops its oldest id, whose last writes may have been lost with their disk.
    pool& add(shard_id shard, const crdt::dot& last) {
        pool& its = pools_[shard];
        if (its.ids.size() == max_per_shard) {
            its.ids.erase(its.ids.begin());
            ++dropped;
        }
        its.ids.push_back(last);
        return its;
    }
    /// An owner gives one to each other owner, as long as it has an id left for itself.
    bool share(shard_id shard, std::vector<crdt::dot>& ids) {
        const is_usable_on is_usable{at_.store[shard]};
        const int reserved = at_.store[shard].has_own_writes() ? 0 : 1;
        for (const member who : at_.ownership.owners(shard)) {
            if (who == self || views_.of(shard, who).now.has_id || !at_.peers.is_reachable(who))
                continue;
            if (std::ranges::count_if(ids, is_usable) <= reserved) break;
            if (!probe(who)) return false;
            const auto given = std::ranges::find_if(ids, is_usable);
            at_.peers.send(who, spare{shard, *given});
            ids.erase(given);
            views_.of(shard, who).now.has_id = true;
        }
        return true;
    }
    bool hand_off(shard_id shard, pool& its) {
        // The sender may have a newer table, by which this member is an owner.
        const bool is_recent = at_.env.now < its.received_at + seconds(1);
        const member to = recipient(shard);
        if (to == self || (is_recent && !at_.peers[self].is_leaving)) return true;
        if (!probe(to)) return false;
        for (const crdt::dot& each : its.ids) at_.peers.send(to, spare{shard, each});
        its.ids.clear();
        return true;
    }

    member recipient(shard_id shard) const {
        for (const member who : at_.ownership.order(shard))
            if (at_.peers.is_reachable(who)) return who;
        return self;
    }
    /// A spare is sent only once, so a member that has never spoken is pinged first. False then.
    bool probe(member who) {
        if (at_.peers[who].has_spoken) return true;
        at_.peers.ping(who);
        return false;
    }

    site at_;
    detail::views& views_;
    std::map<shard_id, pool> pools_;
};

} // namespace joinery::shards::detail
