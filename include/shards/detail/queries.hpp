// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "views.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// Serves reads and the requests of scatters from this member's copies.
///
/// Invariant  a tick folds at most 1,000 spaces. A fold whose copy is dropped meanwhile declines.
class queries {
public:
    queries(const site& its, detail::views& known) : at_(its), views_(known) {}

    bool is_idle() const { return jobs_.empty(); }

    /// Why it declines; none if it has replied.
    reason serve(member router, const request& asked, shard_id shard) {
        if (is_congested(router)) return reason::overloaded;
        const space* found = at_.store[shard].find(asked.name);
        if (found != nullptr && !found->state) return reason::erased;
        const auto bottom = found == nullptr ? at_.env.schema->bottom() : nullptr;
        const value& state = bottom ? *bottom : *found->state;
        reply result{asked.tag, outcome::done, reason::none, views_.grade_of(shard)};
        body_.clear();
        if (asked.does == verb::read) {
            state.write(body_);
        } else {
            const auto query = at_.env.schema->query(asked.code, asked.body);
            if (!query) return reason::unknown_operation;
            if (!attempt([&] { query->add(asked.name, state), query->write(body_); }))
                result.ended = outcome::threw;
        }
        return send(router, result) ? reason::none : reason::too_large;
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
            const reason why = views_.objection(shard, asked.need, asked.after);
            made.result.why = (std::max)(made.result.why, why);
            made.result.grades.push_back(
                why == reason::none ? static_cast<std::uint8_t>(views_.grade_of(shard)) : 0xff);
            if (why == reason::none) made.left.emplace_back(shard, at_.store[shard].drops());
        }
        if (made.left.empty()) return made.result.why;
        jobs_.push_back(std::move(made));
        return reason::none;
    }

    void tick() {
        for (std::size_t budget = spaces_a_tick; budget > 0 && !jobs_.empty();)
            if (advance(jobs_.front(), budget)) jobs_.pop_front();
    }

private:
    static constexpr std::size_t spaces_a_tick = 1000;
    static constexpr std::size_t max_jobs = 4096;

    struct job {
        contact router;
        std::unique_ptr<fold> query;
        reply result;
        time_point expiry;
        std::vector<std::pair<shard_id, std::uint64_t>> left = {}; ///< with the drops of each
        std::size_t position = 0;                                  ///< in the last of them
    };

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
    bool send(member router, reply& result) {
        const bool fits = body_.size() <= options::max_answer;
        result.body = body_.bytes();
        if (fits) at_.peers.send(router, result);
        if (body_.size() > mebibyte) body_.take();
        return fits;
    }
    void decline(const job& its, reason why) {
        at_.peers.send(its.router.who, reply{its.result.tag, outcome::refused, why});
    }

    /// True if the job is over.
    bool advance(job& its, std::size_t& budget) {
        if (!at_.peers.is_open(its.router) || at_.env.now >= its.expiry) return true;
        for (; !its.left.empty(); its.left.pop_back(), its.position = 0) {
            const copy& mine = at_.store[its.left.back().first];
            if (mine.drops() != its.left.back().second)
                return decline(its, reason::unavailable), true;
            for (; its.position < mine.spaces().size(); ++its.position, --budget) {
                if (budget == 0) return false;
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
    std::deque<job> jobs_;
    wire::writer body_;
};

} // namespace joinery::shards::detail
