// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "coordinator.hpp"
#include "lifecycle.hpp"
#include "pacer.hpp"
#include "queries.hpp"

#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// Decides whether this member serves a request now, later or not at all.
///
/// State      the reads and writes for which their tick had no time, in their order of arrival.
/// Invariant  a request waits only if it is expected to start within half of its slack, and none
///            starts after three quarters. The slack is what the network and the disks leave.
class admission {
public:
    admission(const site& its, detail::views& known, const detail::lifecycle& life,
              detail::coordinator& writes, detail::queries& reads, detail::pace& pace)
        : at_(its),
          views_(known),
          lifecycle_(life),
          coordinator_(writes),
          queries_(reads),
          pace_(pace) {}

    bool is_idle() const { return queue_.empty(); }

    void on(member router, const request& asked) {
        if (asked.does == verb::fold)
            return decline(router, asked.tag,
                           is_serving() ? queries_.begin_fold(router, asked) : reason::unavailable);
        const shard_id shard =
            asked.shards.empty() ? at_.env.layout.shard_of(asked.name) : asked.shards[0];
        reason why = objection(asked, shard);
        if (why == reason::none)
            why = is_idle() && pace_.take() ? serve(router, asked, shard)
                                            : enqueue(router, asked, shard);
        decline(router, asked.tag, why);
    }

    void tick() {
        while (!is_idle() && start(queue_.front())) {
            queued_bytes_ -= queue_.front().size();
            queue_.pop_front();
        }
        // A burst is queued before its cost is known. The bound is wider than that of enqueue, or
        // a small error of the estimate would shed the whole queue.
        while (!is_idle() && is_late(queue_.back(), pace_.time_for(queue_.size()))) {
            const queued& last = queue_.back();
            if (at_.peers.is_open(last.router)) decline(last.router.who, last.asked.tag, shed);
            queued_bytes_ -= last.size();
            queue_.pop_back();
        }
    }

private:
    static constexpr std::size_t max_queued = 65'536;

    struct queued {
        contact router;
        shard_id shard;
        time_point since;
        duration slack;
        request asked; ///< its name and body lie in `bytes`
        std::vector<std::byte> bytes = {};

        std::size_t size() const {
            return bytes.size() + asked.preferred.size() * sizeof(crdt::dot);
        }
    };

    bool is_serving() const { return lifecycle_.takes_copies() && !at_.peers[self].is_leaving; }
    reason objection(const request& asked, shard_id shard) {
        return is_serving() ? views_.objection(shard, asked) : reason::unavailable;
    }
    duration slack_of(member router, const request& asked, shard_id shard) const {
        const duration storing = 2 * at_.store.log.last_sync(); // it waits for the one before
        duration pushing{0};
        for (const member who : at_.ownership.owners(shard))
            pushing = (std::max)(pushing, at_.peers[who].round_trip + storing);
        const duration all = milliseconds(asked.patience_ms);
        duration slack = all - at_.peers[router].round_trip - 3 * pacer::least_slice;
        if (asked.does >= verb::command)
            slack -= storing + (asked.copies > 1 ? pushing : duration());
        return (std::max)(slack, all / 8);
    }
    bool is_late(const queued& its, duration until_start) const {
        return 4 * (at_.env.now - its.since + until_start) > 3 * its.slack;
    }

    reason enqueue(member router, const request& asked, shard_id shard) {
        if (queue_.size() >= max_queued || queued_bytes_ > 64 * mebibyte) return reason::overloaded;
        const duration slack = slack_of(router, asked, shard);
        if (2 * pace_.time_for(queue_.size()) > slack) return shed;
        queued& its = queue_.emplace_back(
            queued{at_.peers.contact_of(router), shard, at_.env.now, slack, asked});
        its.asked.copy_views_to(its.bytes);
        queued_bytes_ += its.size();
        return reason::none;
    }
    /// False if it has to wait for another tick.
    bool start(const queued& its) {
        if (!at_.peers.is_open(its.router)) return true;
        reason why = is_late(its, {}) ? shed : objection(its.asked, its.shard);
        if (why == reason::none && !pace_.take()) return false;
        if (why == reason::none) why = serve(its.router.who, its.asked, its.shard);
        decline(its.router.who, its.asked.tag, why);
        return true;
    }
    reason serve(member router, const request& asked, shard_id shard) {
        if (asked.does >= verb::command) return coordinator_.serve(router, asked, shard);
        space* found = at_.store[shard].find(asked.name);
        if (found != nullptr && !found->state) return reason::erased;
        if (found != nullptr && !coordinator_.prepare_token(shard, *found))
            return reason::disk_behind;
        return queries_.serve(router, asked, shard, found);
    }
    void decline(member router, std::uint64_t tag, reason why) {
        if (why != reason::none) at_.peers.send(router, reply{tag, outcome::refused, why});
    }

    site at_;
    detail::views& views_;
    const detail::lifecycle& lifecycle_;
    detail::coordinator& coordinator_;
    detail::queries& queries_;
    detail::pace& pace_;
    std::deque<queued> queue_;
    std::size_t queued_bytes_ = 0;
};

} // namespace joinery::shards::detail
