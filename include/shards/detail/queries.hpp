// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "pacer.hpp"
#include "views.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// Serves reads and the requests of scatters from this member's copies.
///
/// Invariant  a token waits until its dots are stored: after a crash, other writes take the rest.
///            All members fold scatters in one order and shed from its end, so that they finish the
///            same ones. A fold whose copy is dropped meanwhile declines.
class queries {
public:
    queries(const site& its, detail::views& known, detail::pace& pace)
        : at_(its), views_(known), pace_(pace) {}

    bool is_idle() const { return jobs_.empty(); }

    /// Why it declines; none if it has replied.
    reason serve(member router, const request& asked, shard_id shard, const space* found) {
        if (is_congested(router)) return reason::overloaded;
        const bool waits = found != nullptr && found->own_block > at_.store.log.stored();
        const auto bottom = found == nullptr ? at_.env.schema->bottom() : nullptr;
        const value& state = bottom ? *bottom : *found->state;
        reply result{asked.tag, outcome::done, reason::none, views_.grade_of(shard)};
        if (found != nullptr) result.written = token_of(shard, found->cover());
        body_.clear();
        if (asked.does == verb::read) {
            state.write(body_);
        } else {
            const auto query = at_.env.schema->query(asked.code, asked.body);
            if (!query) return reason::unknown_operation;
            if (!attempt([&] { query->add(asked.name, state), query->write(body_); }))
                result.ended = outcome::threw;
        }
        return send(router, result, waits) ? reason::none : reason::too_large;
    }

    /// The same for several shards; the reply follows.
    reason begin_fold(member router, const request& asked) {
        if (jobs_.size() >= max_jobs || is_congested(router)) return reason::overloaded;
        job made{at_.peers.contact_of(router),
                 at_.env.schema->query(asked.code, asked.body),
                 {asked.tag, outcome::done},
                 at_.env.now + milliseconds(asked.patience_ms)};
        if (!made.query) return reason::unknown_operation;
        for (const shard_id shard : asked.shards) {
            const reason why = views_.objection(shard, asked);
            made.result.why = (std::max)(made.result.why, why);
            made.result.grades.push_back(
                why == reason::none ? static_cast<std::uint8_t>(views_.grade_of(shard)) : 0xff);
            if (why != reason::none) continue;
            made.left.emplace_back(shard, at_.store[shard].drops());
            made.spaces += at_.store[shard].spaces().size();
        }
        if (made.left.empty()) return made.result.why;
        made.code = asked.code;
        backlogs_[asked.code].spaces += made.spaces;
        if (std::exchange(last_rank_, asked.rank) != asked.rank || asked.rank == 0) last_size_ = 0;
        last_size_ += made.spaces;
        jobs_.emplace(asked.rank, std::move(made));
        return reason::none;
    }

    void tick() {
        while (!is_idle() && advance(jobs_.begin()->second)) remove(jobs_.begin());
        while (!is_idle()) {
            const auto last = std::prev(jobs_.end());
            if (at_.env.now + time_for_backlog() <= last->second.expiry) break;
            decline(last->second, shed);
            remove(last);
        }
        announce_load();
    }

private:
    static constexpr std::size_t max_jobs = 4096;

    struct job {
        contact router;
        std::unique_ptr<fold> query;
        reply result;
        time_point expiry;
        std::vector<std::pair<shard_id, std::uint64_t>> left = {}; ///< with the drops of each
        std::size_t position = 0;                                  ///< in the last of them
        std::uint64_t spaces = 0;                                  ///< its part of the backlog
        std::uint32_t code = 0;
    };
    /// Of one type of query.
    struct backlog {
        std::uint64_t spaces = 0;    ///< that are still to be folded
        time_point timed_at = never; ///< until then, the pace says nothing of its cost
    };
    using queue = std::multimap<std::uint64_t, job>; ///< by rank

    void remove(queue::iterator at) {
        backlogs_[at->second.code].spaces -= at->second.spaces;
        jobs_.erase(at);
        if (is_idle()) backlogs_.clear();
    }
    duration time_for_backlog() const {
        std::uint64_t spaces = 0;
        for (const auto& [code, its] : backlogs_)
            spaces += at_.env.now >= its.timed_at ? its.spaces : 0;
        return pace_.time_for(spaces);
    }
    /// A scatter is of use only if all members take it, so it is its router that refuses it.
    void announce_load() {
        const auto in_ms = [](duration time) {
            return static_cast<std::uint32_t>(std::min<duration>(time, std::chrono::hours(720)) /
                                              milliseconds(1));
        };
        load now{in_ms(time_for_backlog())};
        const bool is_busy = now.backlog_ms != 0;
        if (is_busy ? at_.env.now < announce_at_ : !was_busy_) return;
        was_busy_ = is_busy;
        announce_at_ = at_.env.now + milliseconds(50);
        if (is_busy) {
            now.code = jobs_.begin()->second.code;
            now.scatter_ms = in_ms(pace_.time_for(last_size_));
        }
        for (member who = 0; who < at_.peers.size(); ++who)
            if (at_.peers.is_reachable(who)) at_.peers.send(who, now);
    }

    bool is_congested(member router) const { return at_.peers.backlog(router) > 64 * mebibyte; }
    /// False if the query threw; body_ then has the text.
    template <class F>
    bool attempt(F f) {
        body_.clear();
        try {
            f();
            return true;
        } catch (...) {
            body_.clear();
            body_.raw(bytes_of(current_error()));
            return false;
        }
    }
    /// With body_ as its body. False if that is too large.
    bool send(member router, reply& result, bool waits_for_log = false) {
        const bool fits = body_.size() <= options::max_answer;
        result.body = body_.bytes();
        if (fits && waits_for_log) at_.peers.send_synced(router, result);
        if (fits && !waits_for_log) at_.peers.send(router, result);
        if (body_.size() > mebibyte) body_.take();
        return fits;
    }
    void decline(const job& its, reason why) {
        if (at_.peers.is_open(its.router))
            at_.peers.send(its.router.who, reply{its.result.tag, outcome::refused, why});
    }

    /// True if the job is over.
    bool advance(job& its) {
        if (!at_.peers.is_open(its.router) || at_.env.now >= its.expiry) return true;
        backlog& of_query = backlogs_[its.code];
        of_query.timed_at = (std::min)(of_query.timed_at, at_.env.now + pace::warm_up);
        for (; !its.left.empty(); its.left.pop_back(), its.position = 0) {
            const copy& mine = at_.store[its.left.back().first];
            if (mine.drops() != its.left.back().second)
                return decline(its, reason::unavailable), true;
            for (; its.position < mine.spaces().size(); ++its.position) {
                if (!pace_.take()) return false;
                if (its.spaces != 0) {
                    --its.spaces;
                    --of_query.spaces;
                }
                const space& each = mine.spaces()[its.position];
                if (!each.state || attempt([&] { its.query->add(each.name, *each.state); }))
                    continue;
                its.result.ended = outcome::threw;
                return send(its.router.who, its.result), true;
            }
        }
        if (!attempt([&] { its.query->write(body_); })) its.result.ended = outcome::threw;
        if (!send(its.router.who, its.result)) decline(its, reason::too_large);
        return true;
    }

    site at_;
    detail::views& views_;
    detail::pace& pace_;
    queue jobs_;
    std::map<std::uint32_t, backlog> backlogs_; ///< by code
    std::uint64_t last_rank_ = 0;               ///< of the scatter that came last
    std::uint64_t last_size_ = 0;               ///< its spaces here
    time_point announce_at_ = origin;
    bool was_busy_ = false;
    wire::writer body_;
};

} // namespace joinery::shards::detail
