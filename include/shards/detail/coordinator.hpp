// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/prefetch.hpp"
#include "executor.hpp"
#include "replication.hpp"
#include "space_pushes.hpp"
#include "tagged.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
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
    coordinator(const site& its, detail::views& known, detail::replication& catch_up, spares& ids)
        : at_(its), views_(known), replication_(catch_up), executor_(its, known, ids) {}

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

        executor_.take_id(shard);
        change made{.shard = shard, .name = asked.name, .what = content::tombstone};
        std::optional<std::string> error;
        if (erases) {
            target = &mine.merge(asked.name, nullptr);
        } else {
            command_end end = executor_.run(asked, mine, target, delta_);
            if (end.declined != reason::none) return end.declined;
            if (end.was_incomplete) at_.env.tell(gossip::event_kind::incomplete_delta);
            if (end.plain_stamp != 0)
                at_.env.tell(gossip::event_kind::stamp_not_hybrid, {}, end.plain_stamp);
            error = std::move(end.error);
            made.delta = delta_.bytes();
            made.what = made.delta.empty() ? content::nothing : content::state;
            if (target != nullptr) made.needs = needs_of(*target);
            // Its effect may lie in an earlier write, which a dot without needs does not cover.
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
        const bool is_stuck = at_.store.log.is_stalled();
        if (target.cover().size() <= token::max_dots &&
            !(is_stuck && target.own_block > at_.store.log.stored()))
            return true;
        const auto serves_better = [&](member who) {
            return who != self && at_.peers.can_store(who);
        };
        if (at_.store.log.is_behind() &&
            std::ranges::any_of(at_.ownership.owners(shard), serves_better))
            return false;
        if (is_stuck) at_.store[shard].id = {};
        choose_targets(shard, 1);
        executor_.take_id(shard, !is_stuck);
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
            replication_.on_push_taken(from, made);
            if (came.tag != 0) at_.peers.send_synced(from, ack{came.tag, verdict::stored});
            return;
        }
        ++at_.env.counters.pushes_skipped;
        if (!skips) replication_.note_refusal(from, found);
        if (found == intake::lacks_dots) replication_.defer(made.shard, came.change);
        const auto says = found == intake::lacks_dots ? verdict::lacks_dots : verdict::skipped;
        if (came.tag != 0) at_.peers.send(from, ack{came.tag, says});
    }
    void prefetch(std::span<const std::uint64_t> tags) {
        for (const std::uint64_t tag : tags)
            if (const write* its = waiting_.find(tag)) {
                containers::prefetch_object(its);
                containers::prefetch_lines(its->asked.data());
            }
    }
    void on(member from, const ack& came) {
        if (came.says == verdict::skipped) at_.peers[from].busy_until = at_.env.now + seconds(1);
        space_pushes_.on_ack(came.tag, at_.peers.contact_of(from));
        write* its = waiting_.find(came.tag);
        if (its == nullptr || std::erase(its->asked, at_.peers.contact_of(from)) == 0) return;
        if (came.says != verdict::stored) return attend(*its);
        if (--its->missing == 0) finish(*its);
    }

    void tick() {
        if (at_.env.now < deadline()) return;
        check_at_ = at_.env.now + milliseconds(100);
        space_pushes_.forget_finished(at_.peers);
        waiting_.for_each([&](write& each) { attend(each); });
    }
    time_point deadline() const { return is_idle() && space_pushes_.empty() ? never : check_at_; }

private:
    static constexpr unsigned max_rewrites = 3;
    static constexpr std::size_t max_waiting = 65'536;
    static constexpr std::size_t max_urgent = gossip::channel_options::max_small - 64;

    struct write {
        std::uint64_t tag = 0;
        contact router;
        reply result; ///< its body is in `error`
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
        const auto owners = at_.ownership.owners(shard), order = at_.ownership.order(shard);
        for (std::size_t rank = 0; rank < order.size(); ++rank) {
            const bool is_owner = rank < owners.size();
            if (!is_owner && targets_.size() + 1 >= copies) break;
            const member who = (is_owner ? owners : order)[rank];
            if (who == self) continue;
            const bool can_store = at_.peers.can_store(who);
            if (can_store && at_.env.now >= at_.peers[who].busy_until &&
                at_.peers.backlog(who) <= 4 * mebibyte) {
                targets_.push_back(at_.peers.contact_of(who));
                continue;
            }
            if (can_store) ++at_.env.counters.pushes_skipped;
            if (is_owner) left_out_.push_back(who);
        }
        return targets_.size() + 1 >= copies;
    }

    static causal_context needs_of(const space& target) {
        causal_context all;
        for (const crdt::dot& each : target.cover()) all.add(each);
        return all;
    }

    void commit(change& made, space* target, member router, const request& asked, reply result) {
        if (asked.copies <= 1) {
            result.written = spread(made, target, 0);
            return at_.peers.send_synced(router, result);
        }
        if (deadline() == never) check_at_ = at_.env.now + milliseconds(100);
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
        copy& mine = at_.store[made.shard];
        made.dot = {mine.id, mine.last + 1};
        encoded_.clear();
        write_parts(encoded_, made);
        at_.store.add_own(made, encoded_.bytes(), target);
        replication_.changed(made.shard);
        // Small pushes follow a large one on its lane: they would overtake it, and lack its dot.
        const auto* whole = space_pushes_.find(made.name);
        const bool is_bulk = encoded_.size() > max_urgent || at_.env.now < mine.bulk_until ||
                             (whole != nullptr && whole->is_bulk);
        if (is_bulk) mine.bulk_until = at_.env.now + seconds(1);
        const auto lane = is_bulk ? gossip::lane::bulk : gossip::lane::urgent;
        for (const contact& each : targets_)
            at_.peers.send_synced(each.who, push{tag, encoded_.bytes()}, lane);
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
    /// Sends the whole space, or, if a later write is doing so, an empty change that needs that.
    void rewrite(write& its) {
        const auto* earlier = space_pushes_.find(its.name);
        const bool is_whole = earlier == nullptr || earlier->tag <= its.tag;
        if (is_whole && earlier != nullptr) skip_receivers(*earlier, its.result.written.shard);
        if (targets_.size() + 1 < its.copies) return;
        waiting_.retag(its); // acknowledgements of the earlier dot must not count
        change made{.shard = its.result.written.shard, .name = its.name};
        executor_.take_id(made.shard);
        space* target = at_.store[made.shard].find(its.name);
        if (is_whole) {
            ++its.rewrites;
            if (target != nullptr) made.what = target->what();
        } else if (target != nullptr) {
            made.needs = needs_of(*target);
        }
        delta_.clear();
        if (made.what == content::state) target->state->write(delta_);
        made.delta = delta_.bytes();
        await(its, made, target);
        const bool is_bulk = at_.env.now < at_.store[made.shard].bulk_until;
        if (is_whole) space_pushes_.add(its.name, its.tag, is_bulk, targets_);
    }
    /// Leaves out the targets that are still receiving the space. Further copies in their queues
    /// would delay the next writes until they need copies too, and the link would never recover.
    void skip_receivers(const space_pushes::space_push& earlier, shard_id shard) {
        for (const contact& each : targets_)
            if (earlier.awaits(each) && at_.ownership.owns(shard, each.who))
                left_out_.push_back(each.who);
        std::erase_if(targets_, [&](const contact& each) { return earlier.awaits(each); });
    }
    void finish(write& its) {
        its.result.body = bytes_of(its.error);
        if (at_.peers.is_open(its.router)) at_.peers.send(its.router.who, its.result);
        waiting_.remove(its);
    }

    site at_;
    detail::views& views_;
    detail::replication& replication_;
    executor executor_;
    tagged<write> waiting_;
    space_pushes space_pushes_;
    time_point check_at_ = origin;
    std::vector<contact> targets_;
    std::vector<member> left_out_; ///< owners
    wire::writer delta_;
    wire::writer encoded_;
};

} // namespace joinery::shards::detail
