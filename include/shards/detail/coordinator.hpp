// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replication.hpp"
#include "tagged.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// Runs writes on this member's copies and pushes them; takes the pushes of others.
///
/// State      the writes that wait for other disks.
/// Invariant  a request is declined only if it has not run. A push leaves once it is stored here,
///            and is acknowledged once it is stored there. A dot has the same data everywhere: a
///            write that needs other members or more data is made again, with the whole space.
///            A delta needs the dots that cover its space, so copies take writes in causal order.
class coordinator {
public:
    coordinator(const site& its, detail::views& known, detail::replication& catch_up)
        : at_(its), views_(known), replication_(catch_up) {}

    bool is_idle() const { return waiting_.size() == 0; }

    /// Why it declines; none if the request has run.
    reason serve(member router, const request& asked, shard_id shard) {
        if (at_.store.log.is_behind()) return reason::disk_behind;
        const grade of_copy = views_.grade_of(shard);
        if (asked.does == verb::accept_loss) return accept_loss(router, asked, shard);
        copy& mine = at_.store[shard];
        const bool erases = asked.does == verb::erase;
        space* target = mine.find(asked.name);
        if (!erases && target != nullptr && !target->state) return reason::erased;
        if (waiting_.size() >= max_waiting) return reason::overloaded;
        if (!choose_targets(shard, asked.copies)) return reason::too_few_copies;

        take_id(shard);
        change made{.shard = shard, .name = asked.name, .what = content::tombstone};
        std::optional<std::string> error;
        if (erases) {
            target = &mine.merge(asked.name, nullptr);
        } else {
            command_end end = run(asked, mine, target);
            if (end.declined != reason::none) return end.declined;
            error = std::move(end.error);
            made.delta = delta_.bytes();
            made.what = made.delta.empty() ? content::nothing : content::state;
            if (target != nullptr) made.needs = needs_of(*target);
            // Its effect may lie in an earlier write, which a dot of release 0.3 does not cover.
            if (target != nullptr &&
                (made.delta.empty() || end.had_no_effect || asked.may_have_run))
                made.needs = mine.context;
        }
        ++at_.env.counters.coordinated;
        const reply result{asked.tag, error ? outcome::threw : outcome::done, reason::none, of_copy,
                           {},        error ? bytes_of(*error) : bytes_view()};
        commit(made, target, router, asked, result);
        return reason::none;
    }

    /// Sees to it that a read of the space can give a token; false if the disk prevents that. An
    /// empty write covers marks that are too many, or that a stalled disk has not stored.
    bool prepare_token(shard_id shard, space& target) {
        const bool is_stuck =
            target.own_block > at_.store.log.stored() && at_.store.log.is_stalled();
        if (!is_stuck && target.cover().size() <= token::max_dots) return true;
        // Another owner serves the read better, if there is one.
        if (is_stuck ? views_.reaches_other_owner(shard) : at_.store.log.is_behind()) return false;
        if (is_stuck) at_.store[shard].id = {};
        choose_targets(shard, 1);
        take_id(shard);
        delta_.clear();
        at_.env.schema->bottom()->write(delta_);
        change made{shard, {}, needs_of(target), target.name, content::state, delta_.bytes()};
        spread(made, &target, 0);
        if (is_stuck)
            target.own_block = 0; // if a crash loses the first dot of an id, the id is gone
        return true;
    }

    void on(member from, const push& came, bool takes_copies) {
        change made;
        intake found = intake::malformed;
        const bool skips = !takes_copies || at_.store.log.is_behind();
        if (!skips && decode(came.change, made)) found = at_.store.take(made, came.change);
        if (found == intake::taken) {
            replication_.changed(made.shard);
            if (came.tag != 0) at_.peers.send_synced(from, ack{came.tag, verdict::stored});
            return;
        }
        ++at_.env.counters.pushes_skipped;
        if (!skips) replication_.note_refusal(from, found);
        if (found == intake::lacks_dots) replication_.defer(made.shard, came.change);
        const auto says = found == intake::lacks_dots ? verdict::lacks_dots : verdict::skipped;
        if (came.tag != 0) at_.peers.send(from, ack{came.tag, says});
    }
    void on(member from, const ack& came) {
        if (came.says == verdict::skipped) at_.peers[from].busy_until = at_.env.now + seconds(1);
        write* its = waiting_.find(came.tag);
        if (its == nullptr || std::erase(its->asked, at_.peers.contact_of(from)) == 0) return;
        if (came.says != verdict::stored) return attend(*its);
        if (--its->missing == 0) finish(*its);
    }

    void tick() {
        if (at_.env.now < deadline()) return;
        check_at_ = at_.env.now + milliseconds(100);
        waiting_.for_each([&](write& each) { attend(each); });
    }
    time_point deadline() const { return is_idle() ? never : check_at_; }

private:
    static constexpr unsigned max_rewrites = 3;
    static constexpr std::size_t max_waiting = 65'536;

    struct write {
        std::uint64_t tag = 0;
        contact router;
        reply result; ///< without its body
        std::string error;
        std::string name;
        std::vector<contact> asked; ///< and not heard from
        std::size_t copies = 0;
        std::size_t missing = 0; ///< acknowledgements
        unsigned rewrites = 0;
        time_point expiry;
    };

    reason accept_loss(member router, const request& asked, shard_id shard) {
        if (at_.table.founding.empty()) return reason::not_founded;
        at_.store.take(answer{shard, {}, at_.table.founding});
        replication_.changed(shard);
        at_.peers.send_synced(router, reply{asked.tag, outcome::done, reason::none, asked.need});
        return reason::none;
    }

    /// The owners that can take a push, and as many stand-ins as `copies` needs.
    bool choose_targets(shard_id shard, std::size_t copies) {
        targets_.clear();
        left_out_.clear();
        std::size_t owners = at_.ownership.owners(shard).size();
        for (const member who : at_.ownership.order(shard)) {
            const bool is_owner = owners != 0;
            if (!is_owner && targets_.size() + 1 >= copies) break;
            owners -= is_owner ? 1 : 0;
            if (who == self) continue;
            if (!at_.peers.can_store(who)) {
                if (is_owner) left_out_.push_back(who);
                continue;
            }
            if (at_.env.now >= at_.peers[who].busy_until && at_.peers.backlog(who) <= 4 * mebibyte)
                targets_.push_back(at_.peers.contact_of(who));
            else
                ++at_.env.counters.pushes_skipped;
        }
        return targets_.size() + 1 >= copies;
    }

    /// An id of an earlier run is kept only if every other owner has reported.
    void take_id(shard_id shard) {
        copy& mine = at_.store[shard];
        if (!mine.has_own_writes() || !(mine.is_vouched || views_.has_heard_owners(shard))) {
            mine.id = new_id();
            mine.last = 0;
        }
        mine.is_vouched = true;
    }
    crdt::replica_id new_id() {
        ++at_.env.counters.new_ids;
        // Where a machine was copied with its memory, the time tells the two apart.
        const auto lived = static_cast<std::uint64_t>(at_.env.now.time_since_epoch().count());
        return {wire::mix(at_.env.chance.next(), lived) | 1U};
    }

    static causal_context needs_of(const space& target) {
        causal_context all;
        for (const crdt::dot& each : target.cover()) all.add(each);
        return all;
    }
    /// None if the others would refuse it: no copy could then catch up from this one.
    std::optional<crdt::stamp_t> stamp_for(const value& state) {
        if (!at_.peers.is_clock_ahead()) return at_.env.next_stamp(state);
        if (at_.env.now >= clocks_asked_at_ + milliseconds(250)) { // theirs may have jumped too
            clocks_asked_at_ = at_.env.now;
            for (member who = 1; who < at_.peers.size(); ++who)
                if (at_.peers.is_reachable(who)) at_.peers.send(who, bare<kind::ping>{});
        }
        if (at_.env.now >= clock_reported_at_ + seconds(60)) {
            clock_reported_at_ = at_.env.now;
            at_.env.tell(gossip::event_kind::clock_too_far_ahead, at_.peers[self].name,
                         at_.env.date_ms());
        }
        return std::nullopt;
    }

    /// Leaves the delta in delta_. A space is created only if the command changes it. In a full
    /// shard the command is tried on a draft, which counts only if it has not grown.
    command_end run(const request& asked, copy& mine, space*& target) {
        const bool is_full = mine.exceeds(at_.env.options.max_shard);
        if (is_full && target == nullptr) return {reason::shard_full};
        auto draft = is_full || target == nullptr ? at_.env.schema->bottom() : nullptr;
        if (is_full) draft->merge(*target->state);
        const crdt::replica_id former = mine.id;
        const auto other_id = [&] { return new_id(); };
        value& state = draft ? *draft : *target->state;
        const auto stamp = [&] { return stamp_for(state); };
        delta_.clear();
        command_frame frame{state, mine.id, other_id, stamp, delta_};
        command_end end = at_.env.schema->run(asked.code, asked.body, frame);
        if (mine.id != former) mine.last = 0;
        if (is_full && size_of(*draft) > size_of(*target->state)) return {reason::shard_full};
        at_.env.note_stamp(end.max_stamp);
        if (draft && delta_.size() != 0) target = &mine.merge(asked.name, std::move(draft));
        return end;
    }

    void commit(change& made, space* target, member router, const request& asked, reply result) {
        if (asked.copies <= 1) {
            result.written = spread(made, target, 0);
            return at_.peers.send_synced(router, result);
        }
        if (is_idle()) check_at_ = at_.env.now + milliseconds(100);
        write& its = waiting_.add();
        its.router = at_.peers.contact_of(router);
        its.error = text_of(std::exchange(result.body, {}));
        its.result = result;
        its.name = asked.name;
        its.copies = asked.copies;
        its.rewrites = 0;
        its.expiry = at_.env.now + milliseconds(asked.patience_ms);
        await(its, made, target);
    }
    void await(write& its, change& made, space* target) {
        its.result.written = spread(made, target, its.tag);
        its.asked = targets_;
        its.missing = its.copies - 1;
    }
    /// Gives the change the next dot, logs it, and pushes it to targets_.
    token spread(change& made, space* target, std::uint64_t tag) {
        const copy& mine = at_.store[made.shard];
        made.dot = {mine.id, mine.last + 1};
        encoded_.clear();
        write_parts(encoded_, made);
        at_.store.add_own(made, encoded_.bytes(), target);
        replication_.changed(made.shard);
        for (const contact& each : targets_)
            at_.peers.send_synced(each.who, push{tag, encoded_.bytes()});
        for (const member who : left_out_)
            if (!std::exchange(at_.peers[who].refresh.is_warned, true))
                at_.peers.send(who, bare<kind::missed>{});
        return {made.shard, made.dot.replica, made.dot.counter};
    }

    void attend(write& its) {
        if (at_.env.now >= its.expiry || !at_.peers.is_open(its.router))
            return waiting_.remove(its);
        std::size_t likely = 0;
        for (const contact& each : its.asked) {
            if (!at_.peers.is_open(each) || !at_.peers.can_store(each.who)) continue;
            at_.peers.is_fresh(each.who);
            ++likely;
        }
        if (likely >= its.missing) return;
        const token& written = its.result.written;
        if (!at_.store[written.shard].context.contains({written.writer, written.number}))
            return finish(its);  // it was handed off to k owners
        std::size_t holders = 1; // reports speak only of what is stored
        views_.for_each(written.shard, [&](const view& each) {
            if (each.now.is_heard && each.reported.contains({written.writer, written.number}))
                ++holders;
        });
        if (holders >= its.copies) return finish(its);
        if (its.rewrites < max_rewrites && !at_.store.log.is_behind() &&
            choose_targets(written.shard, its.copies))
            rewrite(its);
    }
    void rewrite(write& its) {
        waiting_.retag(its); // acknowledgements of the earlier dot must not count
        ++its.rewrites;
        change made{.shard = its.result.written.shard, .name = its.name};
        take_id(made.shard);
        space* target = at_.store[made.shard].find(its.name);
        delta_.clear();
        if (target != nullptr) made.what = target->what();
        if (made.what == content::state) target->state->write(delta_);
        made.delta = delta_.bytes();
        await(its, made, target);
    }
    void finish(write& its) {
        reply result = its.result;
        result.body = bytes_of(its.error);
        if (at_.peers.is_open(its.router)) at_.peers.send(its.router.who, result);
        waiting_.remove(its);
    }

    site at_;
    detail::views& views_;
    detail::replication& replication_;
    tagged<write> waiting_;
    time_point check_at_ = origin;
    time_point clock_reported_at_{};
    time_point clocks_asked_at_{};
    std::vector<contact> targets_;
    std::vector<member> left_out_; ///< owners
    wire::writer delta_;
    wire::writer encoded_;
};

} // namespace joinery::shards::detail
