// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "spares.hpp"
#include "views.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// Makes the owners of each shard have all its writes, and the others none: reports, pulls,
/// handoffs and the scrub.
///
/// Invariant  a copy is dropped only after k owners have confirmed one offer of its present
///            context. An owner makes no offer, so members that hand off to each other keep k
///            copies. Reports, answers and confirmations speak only of what is stored.
/// Cost       a report for each changed copy and owner a second; nothing while nothing changes.
class replication {
public:
    replication(const site& its, detail::views& known, detail::spares& ids)
        : at_(its), views_(known), spares_(ids), states_(its.env.layout.shards) {}

    /// The copy has changed.
    void changed(shard_id shard) {
        ++at_.store[shard].version;
        if (!at_.ownership.owns(shard)) withdraw_offer(shard);
        mark(shard);
    }
    void on_push_taken(member from, const change& pushed) {
        states_[pushed.shard].last_push = {from, pushed.dot, at_.env.now};
        changed(pushed.shard);
    }
    /// Its owners have changed.
    void moved(shard_id shard) {
        views_.for_each(shard, [&](view& each) {
            each.now.told = 0;
            each.now.has_id = each.now.has_id && at_.ownership.owns(shard, each.of.who);
        });
        withdraw_offer(shard);
        open_.insert(shard);
        review_at_ = at_.env.now;
    }
    /// Channels or owners have changed: reports all that is unreported, by that time.
    void sweep(time_point by) {
        sweeps_ = true;
        report_at_ = (std::min)(report_at_, by);
    }
    /// Keeps a change that lacks dots until the open pull of its shard is answered. Otherwise a
    /// copy would never catch up on a space that is written while each answer travels.
    void defer(shard_id shard, bytes_view change) {
        if (!is_pulling(shard)) return;
        open_pull& its = pulls_.lower_bound({shard, self})->second;
        if (its.early_bytes + change.size() > 4 * its.cost) return;
        its.early_bytes += change.size();
        its.early.emplace_back(change.begin(), change.end());
    }
    /// Sends an owner the reports that it has not had.
    void report_to(member who) {
        for (shard_id shard = 0; shard < states_.size(); ++shard) {
            if (!at_.ownership.owns(shard) || !at_.ownership.owns(shard, who)) continue;
            view& its = views_.of(shard, who);
            if (its.now.told != at_.store[shard].version) tell(shard, its);
        }
    }
    /// No copy is current until it has what this owner has reported so far.
    void await_reports_of(member who) {
        for (shard_id shard = 0; shard < states_.size(); ++shard) {
            if (!at_.ownership.owns(shard) || !at_.ownership.owns(shard, who)) continue;
            view& its = views_.of(shard, who);
            if (!its.now.is_heard || its.reported.leq(at_.store[shard].context)) continue;
            its.now.awaited = its.reported;
            its.now.is_first = true;
            if (!its.now.is_refused) its.now.due = at_.env.now;
            open_.insert(shard);
            review_at_ = at_.env.now;
        }
    }
    /// Reports why a change or an answer was not taken, at most once a minute.
    void note_refusal(member from, intake found) {
        at_.env.counters.malformed += found == intake::malformed ? 1 : 0;
        if (found <= intake::malformed || at_.env.now < silent_until_) return;
        silent_until_ = at_.env.now + seconds(60);
        using enum gossip::event_kind;
        const std::string& name = at_.peers[from].name;
        if (found == intake::ahead)
            at_.env.tell(clock_too_far_ahead, name, at_.store.last_stamp >> 16U);
        if (found == intake::too_large) at_.env.tell(item_too_large, name, max_copy);
        if (found == intake::unknown_values) at_.env.tell(newer_values, name).names = {"a space"};
    }

    void on(member from, report&& came) {
        copy& mine = at_.store[came.shard];
        mine.check_id(came.context);
        view& its = views_.of(came.shard, from);
        const bool is_first = !its.now.is_heard || !at_.ownership.owns(came.shard);
        if (is_first || !its.now.awaited.leq(came.context)) its.now.awaited = came.context;
        if (is_first || came.offer != 0) its.now.due = (std::min)(its.now.due, at_.env.now);
        its.now.is_first = its.now.is_first || is_first;
        its.now.is_heard = true;
        its.now.differs = its.now.differs && !came.context.empty();
        its.now.offer = came.offer;
        its.now.bytes = came.bytes;
        its.reported = std::move(came.context);
        if (its.reported.size() >= its.owed) its.owed = 0;
        note_debt(came.shard, its);
        // It may first coordinate when another owner is down, and could not ask that one then.
        if (!mine.is_vouched && at_.ownership.owners(came.shard).size() == at_.env.layout.replicas)
            mine.is_vouched = at_.ownership.owns(came.shard) && views_.has_heard_owners(came.shard);
        if (review(came.shard)) keep_open(came.shard);
    }
    void on(member from, const confirm& came) {
        if (came.offer == 0 || came.offer != states_[came.shard].offer) return;
        view& its = views_.of(came.shard, from);
        its.now.has_confirmed = true;
        its.owed = 0;
        std::size_t confirmed = 0;
        views_.for_each(came.shard,
                        [&](view& each) { confirmed += each.now.has_confirmed ? 1 : 0; });
        if (confirmed < at_.env.layout.replicas) return;
        at_.store.drop(came.shard);
        spares_.release(came.shard);
        ++at_.env.counters.handoffs;
        changed(came.shard);
        views_.for_each(came.shard, [](view& each) {
            each.now.awaited = each.reported;
            each.now.is_first = true;
        });
    }
    void on(member from, const pull& came) {
        const copy& mine = at_.store[came.shard];
        view& its = views_.of(came.shard, from);
        const bool is_repeated = std::exchange(its.now.answered_at, at_.env.now) == at_.env.now;
        if (is_repeated || at_.store.log.is_behind() || at_.peers.backlog(from) > 64 * mebibyte)
            return at_.peers.send(from, answer{came.shard});
        // The asker waits for dots that are not here any more.
        if (mine.context.leq(came.base)) tell(came.shard, its);
        wire::writer spaces;
        mine.cut(came.base, spaces);
        at_.peers.send_synced(from, answer{came.shard, came.base, mine.context, spaces.bytes()});
    }
    void on(member from, const answer& came) {
        const auto asked = pulls_.extract({came.shard, from});
        if (!asked) return;
        review_at_ = at_.env.now;
        auto& its = views_.of(came.shard, from).now;
        its.due = at_.env.now + patience;
        if (came.context.empty() || !at_.ownership.owns(came.shard)) return;
        at_.store[came.shard].check_id(came.context);
        const intake found = at_.store.take(came);
        note_refusal(from, found);
        its.is_refused = found > intake::lacks_dots;
        if (its.is_refused) its.due = at_.env.now + 10 * patience;
        if (found != intake::taken) return;
        for (const bytes_view early : asked.mapped().early)
            if (change one; decode(early, one) && !at_.store[one.shard].context.contains(one.dot))
                at_.store.take(one, early);
        ++at_.env.counters.pulls;
        at_.env.counters.bytes_pulled += came.spaces.size();
        changed(came.shard);
        if (came.base.empty() && std::exchange(its.differs, false)) compare(came.shard);
    }
    void on(member from, const digest& came) {
        if (!at_.ownership.owns(came.shard)) return;
        auto& its = views_.of(came.shard, from).now;
        // Under steady writes, a coordinator has moved on when the reply to its digest arrives.
        const bool is_current = came.of_context == digest_of(came.shard).of_context;
        const digest& mine = is_current ? digest_of(came.shard) : its.sent_digest;
        if (came.of_context != mine.of_context || came.of_spaces == mine.of_spaces) return;
        if (std::exchange(its.differs, true)) return;
        if (is_current) send_digest(came.shard, from);
        ++at_.env.counters.scrub_mismatches;
        at_.env.tell(gossip::event_kind::writes_in_doubt, at_.peers[from].name).names = {
            "shard " + std::to_string(came.shard)};
        keep_open(came.shard);
    }

    void tick() {
        const time_point now = at_.env.now;
        if (now >= report_at_) send_reports();
        if (now >= review_at_) review_all();
        if (now >= scrub_at_) scrub();
    }
    time_point deadline() const { return (std::min)({report_at_, review_at_, scrub_at_}); }

    bool is_pulling(shard_id shard) const {
        const auto at = pulls_.lower_bound({shard, self});
        return at != pulls_.end() && at->first.first == shard;
    }
    /// For each member, by its position.
    std::vector<lag> lags() {
        std::vector<lag> all(at_.peers.size());
        for (shard_id shard = 0; shard < states_.size(); ++shard)
            for (const member who : at_.ownership.owners(shard)) {
                if (who == self || at_.store[shard].context.empty()) continue;
                const view& its = views_.of(shard, who);
                if (its.now.has_confirmed) continue; // owners do not report to others
                const auto writes = at_.store[shard].context.difference(its.reported).size();
                all[who].writes += writes;
                if (writes != 0 && its.owed != 0)
                    all[who].age = (std::max)(all[who].age, at_.env.now - its.owed_since);
            }
        return all;
    }

private:
    static constexpr duration patience = seconds(1); ///< for pushes that are under way
    static constexpr std::size_t pull_budget = 8 * mebibyte;
    static constexpr shard_id scrub_slices = 64;

    struct taken_push {
        member from = self;
        crdt::dot dot = {};
        time_point time = origin;
    };
    struct shard_state {
        taken_push last_push = {};
        std::uint64_t offer = 0;
        std::uint64_t scrubbed_version = 0;
        digest scrubbed = {};
    };
    struct open_pull {
        contact from;
        std::size_t cost;
        time_point since;
        std::vector<std::vector<std::byte>> early = {}; ///< changes that may build on its answer
        std::size_t early_bytes = 0;
    };

    const digest& digest_of(shard_id shard) {
        const copy& mine = at_.store[shard];
        digest& known = states_[shard].scrubbed;
        if (std::exchange(states_[shard].scrubbed_version, mine.version) != mine.version)
            known = {shard, wire::content_hash64(wire::encode_nested(mine.context)), mine.digest()};
        return known;
    }
    void withdraw_offer(shard_id shard) {
        if (std::exchange(states_[shard].offer, 0) != 0)
            views_.for_each(shard, [](view& each) { each.now.has_confirmed = false; });
    }
    void mark(shard_id shard) {
        if (std::exchange(at_.store[shard].is_marked, true)) return;
        marked_.push_back(shard);
        report_at_ = (std::min)(report_at_, at_.env.now + patience);
    }
    void keep_open(shard_id shard) {
        open_.insert(shard);
        review_at_ = (std::min)(review_at_, at_.env.now + patience / 4);
    }
    void note_debt(shard_id shard, view& its) const {
        const causal_context& mine = at_.store[shard].context;
        if (its.owed != 0 || its.now.has_confirmed || mine.leq(its.reported)) return;
        its.owed = mine.size();
        its.owed_since = at_.env.now;
    }

    void send_reports() {
        if (std::exchange(sweeps_, false))
            for (shard_id shard = 0; shard < states_.size(); ++shard) mark(shard);
        report_at_ = never;
        for (const shard_id shard : std::exchange(marked_, {})) {
            at_.store[shard].is_marked = false;
            // Spare ids go first: with the report, a new owner may begin to coordinate.
            if (!spares_.forward(shard)) {
                mark(shard);
                continue;
            }
            const bool hands_off = !at_.ownership.owns(shard);
            if (hands_off && at_.store[shard].context.empty()) continue;
            if (hands_off) mark(shard);
            for (const member who : at_.ownership.owners(shard)) {
                if (who == self) continue;
                view& its = views_.of(shard, who);
                note_debt(shard, its);
                // A ping finds out if the owner has closed the channel, and so forgotten the offer.
                if (hands_off && !its.now.has_confirmed) at_.peers.is_fresh(who);
                if (its.now.told == at_.store[shard].version || !at_.peers[who].id) continue;
                if (at_.peers.is_reachable(who))
                    tell(shard, its);
                else
                    mark(shard);
            }
        }
    }
    void tell(shard_id shard, view& to) {
        const copy& mine = at_.store[shard];
        std::uint64_t& offer = states_[shard].offer;
        if (offer == 0 && !at_.ownership.owns(shard) && !mine.context.empty())
            offer = at_.env.nonce();
        at_.peers.send_synced(to.of.who, report{shard, mine.context, mine.most_bytes(), offer});
        to.now.told = at_.store[shard].version;
    }

    void review_all() {
        std::erase_if(pulls_,
                      [&](const auto& each) { return !at_.peers.is_open(each.second.from); });
        pulling_ = 0;
        for (const auto& [key, each] : pulls_) {
            if (!is_promising(each)) continue;
            pulling_ += each.cost;
            if (at_.env.now - each.since >= patience)
                at_.peers[each.from.who].congested_until = at_.env.now + patience;
        }
        for (auto at = open_.begin(); at != open_.end() && pulling_ < pull_budget;)
            at = review(*at) ? std::next(at) : open_.erase(at);
        review_at_ = open_.empty() && pulls_.empty() ? never : at_.env.now + patience / 4;
    }
    /// Confirms offers, and pulls what is overdue. False if nothing is left to wait for.
    bool review(shard_id shard) {
        if (!at_.ownership.owns(shard)) return false;
        const causal_context& mine = at_.store[shard].context;
        bool is_open = false;
        views_.for_each(shard, [&](view& each) {
            auto& its = each.now;
            if (its.is_heard && its.awaited.leq(mine)) {
                its.is_first = false;
                its.awaited = each.reported.leq(mine) ? causal_context{} : each.reported;
                its.due = at_.env.now;
                if (its.offer == 0 && !its.differs && views_.is_complete(shard))
                    its.due += patience;
                if (its.awaited.empty() && its.offer != 0)
                    at_.peers.send_synced(each.of.who, confirm{shard, std::exchange(its.offer, 0)});
            }
            if (its.awaited.empty() && !its.differs) return;
            is_open = true;
            if (at_.env.now >= its.due && !expects_pushes(shard, its)) pull_from(shard, each);
        });
        return is_open;
    }
    /// Whether reported writes seem to be in their coordinator's queue. An answer to a pull would
    /// delay the next pushes in turn, so that under steady writes each pull would cause another.
    bool expects_pushes(shard_id shard, const view::exchange& source) const {
        if (source.is_first || source.offer != 0 || source.differs) return false;
        const taken_push& last = states_[shard].last_push;
        if (source.awaited.last(last.dot.replica) <= last.dot.counter) return false;
        return at_.env.now < last.time + patience ||
               at_.env.now < at_.peers[last.from].congested_until;
    }
    /// A pull that is not stays open, but another source may be asked.
    bool is_promising(const open_pull& one) const {
        return at_.peers.is_open(one.from) && at_.peers.is_reachable(one.from.who) &&
               at_.env.now - one.since < 30 * patience;
    }
    void pull_from(shard_id shard, const view& source) {
        if (pulling_ >= pull_budget || at_.store.log.is_behind() ||
            !at_.peers.is_reachable(source.of.who))
            return;
        for (auto at = pulls_.lower_bound({shard, self}); at != pulls_.end(); ++at) {
            if (at->first.first != shard) break;
            if (at->second.from == source.of || is_promising(at->second)) return;
        }
        const std::size_t cost = wire::as_size(
            std::clamp<std::uint64_t>(source.now.bytes, pull_budget / 256, pull_budget / 8));
        pulls_[{shard, source.of.who}] = {source.of, cost, at_.env.now};
        pulling_ += cost;
        at_.peers.send(source.of.who,
                       source.now.differs ? pull{shard} : pull{shard, at_.store[shard].context});
    }

    void scrub() {
        scrub_at_ = at_.env.now + at_.env.options.scrub_every / scrub_slices;
        scrubbed_ = (scrubbed_ + 1) % scrub_slices;
        for (shard_id shard = scrubbed_; shard < states_.size(); shard += scrub_slices)
            compare(shard);
    }
    void compare(shard_id shard) {
        const copy& mine = at_.store[shard];
        if (!at_.ownership.owns(shard) || mine.spaces().empty() || at_.store.log.is_behind())
            return;
        for (const member who : at_.ownership.owners(shard))
            if (who != self && at_.peers.is_reachable(who)) send_digest(shard, who);
    }
    /// The digest takes the lane of the pushes, so that it meets a copy with the same dots.
    void send_digest(shard_id shard, member to) {
        const copy& mine = at_.store[shard];
        auto& exchange = views_.of(shard, to).now;
        if (std::exchange(exchange.compared, mine.version) == mine.version) return;
        exchange.sent_digest = digest_of(shard);
        const auto lane = at_.env.now < mine.bulk_until ? gossip::lane::bulk : gossip::lane::urgent;
        at_.peers.send_synced(to, exchange.sent_digest, lane);
    }

    site at_;
    detail::views& views_;
    detail::spares& spares_;
    std::vector<shard_state> states_;
    std::vector<shard_id> marked_; ///< may have something to report
    std::set<shard_id> open_;      ///< may have something to pull or to confirm
    std::map<std::pair<shard_id, member>, open_pull> pulls_;
    std::size_t pulling_ = 0; ///< the cost of the promising ones
    shard_id scrubbed_ = 0;
    bool sweeps_ = false;
    time_point report_at_ = never;
    time_point review_at_ = never;
    time_point scrub_at_ = origin + at_.env.options.scrub_every / scrub_slices;
    time_point silent_until_ = origin;
};

} // namespace joinery::shards::detail
