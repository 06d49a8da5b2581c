// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/prefetch.hpp"
#include "ownership.hpp"
#include "sessions.hpp"
#include "tagged.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// Carries each call of this member to a member that serves it. One round asks the reachable owners
/// for a current copy, then all reachable members for a complete one, then, if allowed, for any.
/// If this member has used the space before, the round begins with two such passes for its marks.
///
/// State      the legs of the open calls. A scatter splits into legs of shards that go one way.
/// Invariant  a write that is not repeatable goes to the next member only after the last one has
///            declined it, and is `refused` only if all have. A shard is in one leg of its call.
/// Cost       O(1) a request; a pass over the legs at most every 10 ms.
class router {
public:
    explicit router(const site& its) : at_(its) {}

    std::size_t open_calls() const { return open_calls_; }

    /// With an objection it ends at once.
    void add(std::shared_ptr<call> made, reason objection) {
        leg& first = add_leg(std::move(made), {});
        call& its = *first.of;
        first.shards.assign(1, its.shard);
        if (its.asks.does == verb::fold)
            while (first.shards.size() < at_.env.layout.shards)
                first.shards.push_back(first.shards.back() + 1);
        its.weight = (std::min)((first.shards.size() - 1) / request::max_shards + 1,
                                at_.env.options.max_calls);
        open_calls_ += its.weight;
        if (objection == reason::none && open_calls_ > at_.env.options.max_calls)
            objection = reason::too_many_calls;
        if (objection == reason::none && its.asks.does == verb::fold && !admit_scatter(its))
            objection = reason::overloaded;
        if (objection != reason::none) return give_up(first, objection);
        if (its.has_space()) {
            if (its.asks.after.shard != its.shard) its.asks.after = {};
            its.space = at_.store.hash_of(its.asks.name);
        }
        new_.push_back(first.tag);
    }
    void abort_all() {
        legs_.for_each([&](leg& each) { give_up(each, reason::stopped); });
    }

    void prefetch(std::span<const std::uint64_t> tags) {
        for (const std::uint64_t tag : tags)
            if (const leg* its = legs_.find(tag)) {
                containers::prefetch_object(its);
                containers::prefetch_object(its->of.get());
                containers::prefetch_lines(its->preferred.data());
                sessions_.prefetch(its->of->space);
            }
    }
    void on(member from, const reply& came) {
        leg* its = legs_.find(came.tag);
        if (its == nullptr || its->asked != at_.peers.contact_of(from)) return;
        its->asked.reset();
        call& whole = *its->of;
        const bool is_scatter = whole.asks.does == verb::fold;
        if (came.ended == outcome::threw) whole.ending.error = text_of(came.body).substr(0, 1024);
        const bool is_taken = came.ended == outcome::done &&
                              (!is_scatter || came.grades.size() == its->shards.size()) &&
                              whole.take(came.body);
        if (is_taken && is_scatter) count_shards(*its, came.grades);
        if (came.ended == outcome::threw || (is_taken && (!is_scatter || its->shards.empty()))) {
            note_served(*its, came);
            return finish(*its, came.ended);
        }
        const reason why =
            came.ended == outcome::done && !is_taken ? reason::unknown_values : came.why;
        on_declined(*its, why);
    }
    /// A member has answered a ping.
    void wake() { check_at_ = (std::min)(check_at_, at_.env.now); }

    /// No request is sent while `holds`.
    void tick(bool holds) {
        const time_point now = at_.env.now;
        holds_ = holds;
        set_deadlines();
        if (!new_.empty() && !lingers()) start_new();
        if (now < check_at_) return;
        check_at_ = now + watch_every;
        is_well_.assign(at_.peers.size(), false);
        legs_.for_each([&](leg& each) { check(each); });
        check_at_ = (std::max)(check_at_, now + milliseconds(10));
    }
    time_point deadline() const {
        if (legs_.size() == 0) return never;
        return new_.empty() ? check_at_ : (std::min)(check_at_, linger_until_);
    }

private:
    static constexpr duration watch_every = milliseconds(50);
    /// A write that cannot go elsewhere waits so much longer for an unreachable coordinator.
    static constexpr duration grace = seconds(1);
    /// A call that all have declined is not sent so close to its deadline, and so stays refused.
    static constexpr duration margin = milliseconds(100);
    static constexpr std::size_t busy_calls = 256;
    static constexpr duration max_linger = milliseconds(20);

    struct progress {
        std::size_t step = 0; ///< of the round
        unsigned rounds = 0;
        reason why = reason::none;     ///< of this round
        reason earlier = reason::none; ///< of the one before
        std::optional<contact> asked = {};
        time_point wake = never; ///< of the next attempt; once asked, the end of the grace
        time_point deadline = never;
        time_point asked_at = never;
        time_point marks_until = never; ///< this round then stops looking for them
        bool with_marks = false;        ///< the last request had the preferred marks
        bool is_shed = false;           ///< by a member: only the rest of that pass is still asked
    };
    struct leg : progress {
        std::uint64_t tag = 0;
        std::shared_ptr<call> of;
        std::vector<shard_id> shards;
        std::vector<crdt::dot> preferred; ///< what earlier calls have seen of its space
    };
    /// A step of a round: whom it asks, and for what.
    struct stop {
        std::size_t step = 0;
        member who = self;
        grade need = grade::current;
        bool with_marks = false;

        friend auto operator<=>(const stop&, const stop&) = default;
    };

    void set_deadlines() {
        const time_point now = at_.env.now;
        for (; with_deadline_ < new_.size(); ++with_deadline_) {
            leg* its = legs_.find(new_[with_deadline_]);
            if (its == nullptr) continue;
            const auto left = std::clamp<duration>(its->of->patience, {}, std::chrono::hours(720));
            its->deadline = now + left;
            check_at_ = (std::min)({check_at_, its->deadline, now + watch_every});
            linger_until_ = (std::min)(linger_until_, now + left / 16);
        }
    }
    /// Whether the new calls should wait for more. Sent as they come, they would reach each member
    /// of a large cluster a few at a time, and each datagram costs a wake-up there.
    bool lingers() const {
        return at_.env.options.weight == 0 && legs_.size() >= busy_calls &&
               3 * new_.size() < legs_.size() && at_.env.now < linger_until_;
    }
    void start_new() {
        linger_until_ = at_.env.now + (std::min)(latency_ / 2, max_linger);
        for (std::size_t i = 0; i < new_.size(); ++i) {
            if (i % 16 == 0)
                prefetch(std::span(new_).subspan(i, std::min<std::size_t>(16, new_.size() - i)));
            leg* its = legs_.find(new_[i]);
            if (its == nullptr) continue;
            if (its->of->has_space()) {
                const auto marks = sessions_.marks_of(its->of->space);
                its->preferred.assign(marks.begin(), marks.end());
            }
            attempt(*its);
        }
        new_.clear();
        with_deadline_ = 0;
    }
    /// Gives it its rank, unless a member would not finish it in two thirds of its time.
    bool admit_scatter(call& its) {
        const duration allowed = (std::max)(its.patience, duration()) / 3 * 2;
        for (member who = 0; who < at_.peers.size(); ++who) {
            const load& told = at_.peers[who].load;
            const auto own = milliseconds(told.code == its.asks.code ? told.scatter_ms : 0);
            if (at_.env.now < at_.peers[who].load_until &&
                milliseconds(told.backlog_ms) + own > allowed)
                return false;
        }
        its.asks.rank = (at_.peers.common_date_ms() << 16U) + at_.env.chance.below(1U << 16U);
        return true;
    }
    void on_declined(leg& its, reason why) {
        if (why >= reason::erased) return give_up(its, why); // no member would decide otherwise
        const duration left = its.deadline - at_.env.now;
        if (why == shed) {
            if (its.of->asks.does == verb::fold ||
                left < 2 * margin + 8 * (at_.env.now - its.asked_at))
                return give_up(its, reason::overloaded);
            its.is_shed = true;
        } else if (why == reason::behind_token && its.with_marks) {
            // If it is the caller's token that the copy lacks, it says so when it is asked again.
            its.marks_until = (std::min)(its.marks_until, at_.env.now + left / 3);
        } else {
            return retry(its, why);
        }
        retry(its, reason::none);
    }
    void note_served(const leg& its, const reply& came) {
        call& whole = *its.of;
        if (whole.has_space()) latency_ += (at_.env.now - its.asked_at - latency_) / 1024;
        const bool has_missed = !its.preferred.empty() && !its.with_marks;
        whole.of_copy = has_missed ? (std::min)(came.of_copy, grade::complete) : came.of_copy;
        whole.written = came.written.number != 0 ? came.written : whole.asks.after;
        if (whole.has_space())
            sessions_.record(whole.space, came.written, its.preferred, has_missed, at_.env.now);
    }

    leg& add_leg(std::shared_ptr<call> of, const progress& so_far) {
        leg& made = legs_.add();
        static_cast<progress&>(made) = so_far;
        made.of = std::move(of);
        made.preferred.clear();
        ++made.of->legs;
        return made;
    }
    /// Nothing at the end of the round.
    std::optional<stop> next_stop(const leg& its, shard_id shard) const {
        const auto order = at_.ownership.order(shard);
        std::size_t first = 0; // step of the pass
        for (const bool with_marks : {true, false})
            for (const grade need : {grade::current, grade::complete, grade::partial}) {
                if (with_marks && its.preferred.empty()) continue;
                if (need == grade::partial && (with_marks || !its.of->may_be_partial)) continue;
                if (its.is_shed && first >= its.step) return std::nullopt;
                const bool is_over = with_marks && at_.env.now >= its.marks_until;
                const auto asked = need == grade::current ? at_.ownership.owners(shard) : order;
                for (auto step = (std::max)(its.step, first); step < first + asked.size(); ++step)
                    if (!is_over && at_.peers.is_reachable(asked[step - first]))
                        return stop{step, asked[step - first], need, with_marks};
                first += asked.size();
            }
        return std::nullopt;
    }
    /// Replaces the leg if its shards go different ways or are too many for a request.
    bool split(leg& its) {
        std::map<std::optional<stop>, std::vector<shard_id>> ways;
        for (const shard_id shard : its.shards) ways[next_stop(its, shard)].push_back(shard);
        if (ways.size() == 1 && its.shards.size() <= request::max_shards) return false;
        for (const auto& [to, shards] : ways)
            for (std::span rest(shards); !rest.empty();) {
                leg& part = add_leg(its.of, its);
                const auto taken = rest.first((std::min)(rest.size(), request::max_shards));
                part.shards.assign(taken.begin(), taken.end());
                rest = rest.subspan(taken.size());
                attempt(part);
            }
        its.shards.clear();
        finish(its, outcome::refused);
        return true;
    }

    void attempt(leg& its) {
        its.wake = at_.env.now;
        const bool is_late = at_.env.now + (its.rounds != 0 ? margin : duration()) >= its.deadline;
        if (holds_ || is_late || (its.shards.size() > 1 && split(its))) return;
        const auto to = next_stop(its, its.shards[0]);
        if (!to && its.is_shed) return give_up(its, reason::overloaded);
        if (!to) {
            const std::uint64_t us = std::uint64_t{50'000} << (std::min)(its.rounds++, 3U);
            its.wake += std::chrono::microseconds(
                static_cast<std::int64_t>(us + at_.env.chance.below(us / 2)));
            its.step = 0;
            its.marks_until = never;
            its.earlier = std::exchange(its.why, reason::none);
            return;
        }
        const member who = to->who;
        // Had a silent member died, the outcome would be unknown: it is pinged first.
        if (!its.of->is_repeatable && !at_.peers.is_fresh(who)) return;
        if (at_.peers.backlog(who) > 64 * mebibyte) return void(its.why = reason::overloaded);
        its.step = to->step + 1;
        ask(its, *to);
    }
    void ask(leg& its, const stop& to) {
        call& whole = *its.of;
        extended_request& asks = whole.asks;
        asks.tag = its.tag;
        if (!whole.has_space()) asks.shards = its.shards;
        asks.need = to.need;
        asks.patience_ms =
            static_cast<std::uint32_t>((its.deadline - at_.env.now) / milliseconds(1) + 1);
        if (to.with_marks) asks.preferred.swap(its.preferred);
        at_.peers.send(to.who, asks);
        if (to.with_marks) asks.preferred.swap(its.preferred);
        its.with_marks = to.with_marks;
        its.asked = at_.peers.contact_of(to.who);
        its.asked_at = at_.env.now;
        its.wake = never;
    }
    void retry(leg& its, reason why) {
        its.why = (std::max)(its.why, why);
        ++at_.env.counters.retries;
        attempt(its);
    }
    void check(leg& its) {
        const time_point now = at_.env.now;
        if (now >= its.deadline) return give_up(its, why_late(its));
        check_at_ = (std::min)(check_at_, its.deadline);
        if (!its.asked) return now >= its.wake ? attempt(its) : void();
        const bool is_open = at_.peers.is_open(*its.asked);
        const member who = its.asked->who;
        if (is_open && is_well_[who]) return void(its.wake = never);
        // A read waits for the disk only if its space has a write that is not stored yet.
        const bool is_slow_read = its.of->has_space() && now - its.asked_at > grace;
        const bool avoids_disk = its.of->is_repeatable && (its.of->writes() || is_slow_read);
        if (is_open && (avoids_disk ? at_.peers.can_store(who) : at_.peers.is_reachable(who))) {
            at_.peers.is_fresh(who);
            is_well_[who] = at_.peers.can_store(who);
            its.wake = never;
        } else if (its.of->is_repeatable) {
            its.of->asks.may_have_run = its.of->writes();
            legs_.retag(its); // a late answer is for other shards, or another grade
            its.asked.reset();
            retry(its, reason::unreachable);
        } else if (!is_open || now >= its.wake) {
            give_up(its, reason::unreachable);
        } else {
            its.wake = (std::min)(its.wake, now + grace);
        }
    }

    reason why_late(const leg& its) const {
        if (its.asked || its.of->patience <= duration()) return reason::timeout;
        if (its.of->asks.may_have_run) return reason::unreachable;
        return (std::max)({its.why, its.earlier, holds_ ? reason::starting : reason::unavailable});
    }

    /// Leaves the declined shards in the leg.
    static void count_shards(leg& its, const std::vector<std::uint8_t>& grades) {
        std::size_t i = 0;
        for (const shard_id shard : std::exchange(its.shards, {})) {
            const auto of_copy = static_cast<grade>(grades[i++]);
            if (of_copy == grade::partial) its.of->ending.partial.push_back(shard);
            if (of_copy == grade::complete) its.of->ending.stale.push_back(shard);
            if (of_copy > grade::current) its.shards.push_back(shard);
        }
    }
    void give_up(leg& its, reason why) {
        if (why <= reason::starting && at_.table.founding.empty()) why = reason::not_founded;
        its.of->ending.reason = (std::max)(its.of->ending.reason, why);
        const bool is_in_doubt = its.of->asks.may_have_run || (its.of->writes() && its.asked);
        finish(its, is_in_doubt ? outcome::unknown : outcome::refused);
    }
    void finish(leg& its, outcome ended) {
        std::shared_ptr<call> whole = std::move(its.of);
        coverage& ending = whole->ending;
        if (whole->asks.does == verb::fold)
            ending.missing.insert(ending.missing.end(), its.shards.begin(), its.shards.end());
        if (ended != outcome::refused && ending.outcome != outcome::threw) ending.outcome = ended;
        legs_.remove(its);
        if (--whole->legs != 0) return;
        open_calls_ -= whole->weight;
        counters& all = at_.env.counters;
        if (whole->asks.does == verb::fold)
            summarise(ending, whole->may_be_partial);
        else if (!whole->writes())
            ++(ended == outcome::done ? all.reads_done : all.reads_failed);
        else if (ended == outcome::done || ended == outcome::refused)
            ++(ended == outcome::done ? all.writes_done : all.writes_refused);
        else
            ++(ended == outcome::threw ? all.writes_threw : all.writes_unknown);
        at_.env.finished.push_back(std::move(whole));
    }
    void summarise(coverage& ending, bool may_be_partial) const {
        for (auto* list : {&ending.missing, &ending.partial, &ending.stale})
            std::ranges::sort(*list);
        const std::size_t all = at_.env.layout.shards;
        const std::size_t lacking = ending.missing.size() + ending.partial.size();
        ending.covered = static_cast<double>(all - lacking) / static_cast<double>(all);
        const bool suffices = may_be_partial ? ending.missing.size() < all : ending.missing.empty();
        if (ending.outcome != outcome::threw)
            ending.outcome = suffices ? outcome::done : outcome::refused;
        ++at_.env.counters.scatters;
        at_.env.counters.scatters_incomplete += lacking != 0 ? 1 : 0;
    }

    site at_;
    sessions sessions_;
    tagged<leg> legs_;
    std::vector<std::uint64_t> new_; ///< tags of the calls that are not started yet
    std::size_t with_deadline_ = 0;  ///< of those; it counts from the first tick after the call
    std::size_t open_calls_ = 0;
    time_point check_at_ = never;
    time_point linger_until_ = origin;
    duration latency_{0};       ///< of requests, a moving average
    std::vector<bool> is_well_; ///< by member: this pass has found that it can store
    bool holds_ = true;
};

} // namespace joinery::shards::detail
