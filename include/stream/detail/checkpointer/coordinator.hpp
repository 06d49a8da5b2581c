// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "diagnostics.hpp"
#include "janitor.hpp"
#include "leader.hpp"
#include "member.hpp"
#include "read_probe.hpp"
#include "recovery.hpp"
#include "restore_timer.hpp"
#include "store_probe.hpp"
#include "warm_up.hpp"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// The parts of one worker's checkpointer, and the order in which they run:
///
///     peers       who is alive, and messages to them
///     link        the head
///     as_member   this worker's share of the head's generation, if it is a member
///     as_leader   the epochs of that generation, if it is the first member
///     copies      the groups that this worker may get next
///     janitor_    erases old objects for the leader
///     recovery_   when to replace the generation
class coordinator {
public:
    coordinator(const gossip::config& settings, std::uint64_t seed, checkpointer_options options,
                summary_codec codec)
        : shared{std::move(options), std::move(codec)}, peers(shared, settings, seed) {}
    coordinator(const coordinator&) = delete;
    coordinator& operator=(const coordinator&) = delete;

    context shared;
    transport peers;
    head_link link{shared};
    restore_timer restore{shared};
    std::optional<member> as_member;
    std::optional<leader> as_leader;
    warm_up copies{shared, peers, link};

    std::deque<request> answers; ///< they wait for the next turn, which knows the time
    std::optional<member::event> final_event;
    bool owes_standby = false; ///< the processor has not polled that event
    std::uint64_t epoch = 0;   ///< the last that is known to be committed
    time_point committed = at_once;

    void turn(time_point now) {
        if (!recovery_) start(now);
        if (now > shared.now) link.advance_clock(now - std::exchange(shared.now, now));
        if (shared.now >= next_pulse_) pulse();
        while (auto done = pop_front(answers)) on_answer(std::move(*done));
        while (const auto received = pop_front(peers.calls))
            on_call(received->first, received->second);
        log_failure();
        if (!final_event && !link.has_lost_commit()) run_generation();
        peers.messages.clear();
        if (final_event) return;
        if (link.is_readable()) probe_.advance(head_.generation);
        if (head_.sequence != 0) read_probe_.advance();
        if (probe_.has_verdict()) recovery_->advance();
        if (link.can_write()) write_head();
        if (link.is_readable() && shared.inputs.awaits_head_of(epoch)) link.hurry();
        link.read_if_due(head_read_period());
        if (shared.is_stopping && may_stop()) stop({});
        log_failure();
    }
    time_point next_deadline() const {
        const time_point soonest = (std::min)(next_pulse_, peers.next_deadline());
        if (final_event) return soonest;
        return (std::min)({soonest, link.next_deadline(),
                           as_leader ? as_leader->next_deadline() : never});
    }

    /// The processor has confirmed a restore or failed in it, so it does not hang.
    void on_response(std::uint64_t generation) {
        if (restore.on_response(generation) && as_member && head_.generation != generation)
            restore.start();
    }
    void fail(std::string reason) {
        assert(as_member && recovery_);
        as_member->fail();
        recovery_->on_failure(reason.substr(0, 256));
        diagnostics_.on_failure(as_member->known(), std::move(reason));
        log_failure();
    }
    /// Ends this worker with `stopped`, unless it has ended already.
    void stop(std::string error) {
        if (final_event) return;
        const bool is_uncommitted = has_dropped_work_ || has_uncommitted_work();
        if (is_uncommitted) diagnostics_.log_replay_after(epoch);
        if (error.empty()) diagnostics_.log_unadded_inputs();
        final_event = checkpoint_stopped{std::move(error), is_uncommitted};
    }

    std::vector<std::string> waiting_for() const {
        if (epoch > head_.epoch) return {};
        return as_leader ? as_leader->waiting_for() : head_.waiting_for;
    }
    std::string unready_cause() const {
        std::string cause = shared.first_problem(
            {"commit_lost", "commit_lost_elsewhere", "store_unsupported", "store_unwritable"});
        if (cause.empty() && !as_member)
            cause = shared.first_problem({"restore_overdue", "objects_unreadable"});
        if (cause.empty() && !probe_.has_verdict() && !final_event)
            cause = "this worker has yet to write to the store";
        if (cause.empty() && !final_event && copies.awaits_admission())
            cause = "this worker is new, and warms up before it joins";
        return cause;
    }

private:
    void start(time_point now) {
        shared.now = committed = standby_since_ = now;
        recovery_.emplace(shared, peers, link, timer_);
        diagnostics_.expect_commit_after(shared.options.join_delay);
    }
    void log_failure() {
        diagnostics_.log_failure(as_member ? &as_member->known() : nullptr,
                                 final_event.has_value());
    }
    /// Contact with a member of the stored job proves that this worker has the job's secret.
    bool has_contact() const {
        const auto is_live = [&](const member_record& each) {
            return peers.live.contains(each.id);
        };
        return as_member || std::ranges::any_of(head_.members, is_live);
    }
    void pulse() {
        next_pulse_ = shared.now + std::min<duration>(shared.options.roll_call / 5,
                                                      std::chrono::milliseconds(100));
        if (restore.is_running() && restore.elapsed() > restore_timeout_ && !final_event)
            shared.report("restore_overdue",
                          "this worker's restore is not confirmed within the timeout");
        else
            shared.resolve("restore_overdue");
        const bool has_changed = peers.pulse();
        diagnostics_.check_peers(final_event || has_contact());
        if (diagnostics_.is_stalled() && !final_event)
            diagnostics_.report_stall(epoch, waiting_for());
        if (shared.now >= next_search_) search();
        if (!has_changed) return;
        recovery_->review_members();
        std::erase_if(early_, [&](const auto& each) { return !peers.live.contains(each.first); });
    }
    void search() {
        next_search_ = shared.now + shared.read_period();
        peers.look_for(head_.members);
    }
    /// While epochs commit on time, a member learns all that it needs from the leader's notices.
    duration head_read_period() const {
        const duration usual = shared.read_period();
        if (!shared.options.head_read_interval || !as_member || shared.is_stopping) return usual;
        const bool is_on_time =
            timer_.elapsed() < head_.timeout() / 4 && as_member->known().last_epoch() == 0;
        const bool is_calm = is_on_time && !as_member->awaits_head() && recovery_->cause().empty();
        return is_calm && !copies.needs_heads() ? *shared.options.head_read_interval : usual;
    }

    void run_generation() {
        if (as_member && shared.is_stopping) as_member->stop();
        do { // the leader's messages to itself need no further turn
            while (auto received = pop_front(peers.messages))
                on_message(received->first, std::move(received->second));
            if (as_member && as_member->advance())
                peers.post({head_.members.data(), 1}, as_member->next_message());
            if (as_leader) as_leader->advance();
        } while (!peers.messages.empty());
        copies.advance(as_member ? as_member->reserved_connections() : 0);
        // A store that has failed over may still need what the last known head calls garbage.
        if (as_leader && link.is_readable()) janitor_.advance(head_);
        if (!as_member) return;

        if (as_member->phase() == checkpointer_phase::restoring) restore.on_downloaded();
        if (as_member->known().next) {
            timer_.on_begin();
            diagnostics_.expect_commit_after({});
        }
        stop_if_misfit(as_member->misfit());
        if (as_leader) stop_if_misfit(as_leader->misfit());
    }
    void on_commit(std::uint64_t number, epoch_kind kind) {
        if (number <= epoch) return;
        epoch = number;
        committed = shared.now;
        timer_.on_commit(kind);
        diagnostics_.on_commit();
        diagnostics_.expect_commit_after(-timer_.elapsed());
    }

    // Stopping
    bool has_uncommitted_work() const {
        if (!as_member || !as_member->has_started()) return false;
        if (link.has_lost_commit()) return true;
        const notice& known = as_member->known();
        const auto is_last = [&](const kept_checkpoint& each) {
            return each.about.generation == known.generation &&
                   each.notes.kind() != epoch_kind::regular;
        };
        return known.kind == epoch_kind::regular &&
               std::ranges::none_of(head_.checkpoints, is_last) &&
               !head_.has_in_history({known.generation, known.last_epoch()});
    }
    /// A worker that has said `ready` may be in the next head, so it must not leave yet.
    void promise_to_stay() {
        promised_until_ = shared.now + 3 * shared.options.roll_call + 2 * link.latency();
    }
    /// Nobody has warmed up for a stop that comes during a last epoch, so it waits for the next.
    /// The plan that keeps this worker may be outdated, so the roll call has the last word.
    bool defers_stop() const {
        return as_member && as_member->known().last_epoch() != 0 && copies.is_kept_by_plan() &&
               shared.now < stop_deadline_ && !recovery_->has_found_too_few();
    }
    bool may_stop() {
        if (link.has_lost_commit()) return true;
        const bool may_be_admitted = link.fresh_as_of() < promised_until_;
        stop_deadline_ = (std::min)(stop_deadline_, shared.now + epoch_timeout_of(shared.options));
        const bool adds_inputs = may_add_inputs() && probe_.can_write() &&
                                 !has_uncommitted_work() && shared.now < stop_deadline_;
        if (link.is_answering() && (may_be_admitted || adds_inputs)) return false;
        if (!as_member) return true;
        if (as_member->known().kind == epoch_kind::rescale && !defers_stop()) {
            if (as_member->reported().has_confirmed_last) return true;
            if (!as_member->has_failed()) return false;
        }
        // If the generation has failed, no last epoch will come; but news of one may be on its way.
        const bool is_broken = !recovery_->cause().empty();
        const duration grace =
            2 * (shared.read_period() + link.latency()) + shared.options.roll_call;
        give_up_ = is_broken ? (std::min)(give_up_, shared.now + grace) : never;
        return shared.now >= give_up_;
    }
    void stop_if_misfit(const std::string& misfit) {
        if (misfit.empty()) return;
        const std::string error =
            "this worker does not fit the job " + shared.options.job + ": " + misfit;
        shared.report("job_differs", error);
        stop(error);
    }

    // Messages
    bool can_read() const {
        if (!link.is_readable()) return false;
        if (as_member) return as_member->download_failing_for() <= restore_timeout_ / 2;
        // A job that stands still has nothing to lose, and may not need those objects from it.
        return !read_probe_.has_failed() || link.unchanged_for() > shared.options.head_timeout;
    }
    call reply_to(const call& question) const {
        // The caller judges a member's restore by comparing it with the others.
        const bool is_hung =
            restore.ignored_for() > restore_timeout_ / 2 ||
            (!as_member && restore.is_running() && restore.elapsed() > restore_timeout_);
        const bool is_ready = can_read() && probe_.can_write() && !is_hung && !final_event;
        const bool leaves = shared.is_stopping && !defers_stop();
        call reply{is_ready && !leaves ? call::kind::ready : call::kind::not_ready, question.number,
                   as_member ? 0 : ms_of(shared.now - standby_since_)};
        reply.state = {.store = link.view(),
                       .summary_fields = shared.codec.fields,
                       .restore_ms = ms_of(restore.elapsed()),
                       .is_loading = restore.is_loading(),
                       .is_stopping = is_ready && shared.is_stopping,
                       .awaits_lost_object = as_member && as_member->awaits_lost_object()};
        return reply;
    }
    void on_call(crdt::replica_id from, const call& received) {
        if (received.what == call::kind::question) {
            // The caller asks again, and by then a new worker may have tested the store.
            if (link.is_answering() && !probe_.has_verdict() && !final_event) return;
            const call reply = reply_to(received);
            if (reply.what == call::kind::ready && received.number != call::greeting)
                promise_to_stay();
            peers.send(from, reply);
        } else if (received.what == call::kind::new_head) {
            if (received.number > head_.sequence) link.hurry();
        } else if (received.what == call::kind::other_store) {
            diagnostics_.on_other_store(from);
        } else if (received.what == call::kind::plan) {
            if (received.value > head_.sequence) return link.hurry();
            copies.on_plan(from, received);
        } else if (received.what == call::kind::progress) {
            if (as_leader) as_leader->on_progress(from, received);
        } else if (received.what == call::kind::lost_object) {
            if (as_member) as_member->on_lost_object(received.object);
        } else if (received.is_reply()) {
            const bool has_other_store = recovery_->on_reply(from, received) ||
                                         (as_leader && as_leader->on_reply(from, received));
            if (!has_other_store) return;
            diagnostics_.on_other_store(from);
            peers.send(from, {call::kind::other_store});
        }
    }
    void on_message(crdt::replica_id from, message received) {
        if (received.generation() > head_.generation) {
            early_[from] = std::move(received);
            return link.hurry();
        }
        if (received.generation() < head_.generation || !as_member) return;
        if (received.extension.token != as_member->token())
            return diagnostics_.on_other_store(from);

        if (auto* content = std::get_if<report>(&received.body)) {
            if (as_leader)
                as_leader->on_report(from, std::move(*content), received.extension,
                                     received.checks);
        } else if (from == head_.members.front().id) {
            as_member->on_notice(std::get<notice>(std::move(received.body)));
            as_member->on_check(received.checks.check);
            const notice& known = as_member->known();
            if (known.epoch > head_.epoch) link.on_commit({known.generation, known.epoch});
            on_commit(known.epoch, known.kind);
        }
    }

    // The store
    void on_answer(request done) {
        if (done.lane == request::purpose::cleanup) {
            if (done.key != shared.keys.of_probe()) janitor_.answered(std::move(done));
            return;
        }
        if (done.key == shared.keys.of_probe()) return on_probe(done);
        if (read_probe_.awaits(done)) return read_probe_.answered(done);
        if (done.result.outcome > storage::outcome::conflict) retest_after(done);
        if (done.lane == request::purpose::head) {
            if (const std::optional<head> former = link.answered(done)) {
                if (done.what == request::kind::put) announce_head(*former);
                apply_head(*former);
            }
            if (link.is_unsupported()) stop_if_unsupported(done);
        } else if (done.key == shared.keys.of_pause()) {
            if (as_leader) as_leader->pause.answered(done);
        } else if (copies.reader && copies.reader->awaits(done)) {
            copies.reader->answered(std::move(done));
        } else if (as_member) {
            as_member->answered(std::move(done));
        }
    }
    void retest_after(const request& failed) {
        probe_.retest();
        const bool is_running = as_member && as_member->phase() == checkpointer_phase::running;
        if (failed.what == request::kind::get && !is_running) read_probe_.retest(failed.key);
    }
    void on_probe(const request& done) {
        probe_.answered(done);
        if (probe_.has_failed()) stop_if_unsupported(done);
    }
    void stop_if_unsupported(const request& done) {
        // On a store in which the job has committed, the refusal may pass.
        if (!done.is_unsupported || !head_.history.empty()) return;
        const std::string error = "the store cannot hold checkpoints: " + done.result.reason;
        shared.report("store_unsupported", error);
        stop(error);
    }
    /// Members learn of the leader's commits from its notices.
    void announce_head(const head& former) {
        const bool is_due = head_.is_finished || copies.should_announce(former);
        if (as_leader && head_.generation == former.generation && !is_due) return;
        for (const auto& each : peers.live)
            peers.send(each.first, {call::kind::new_head, head_.sequence});
    }
    void apply_head(const head& former) {
        shared.inputs.on_head(head_, head_.generation != former.generation);
        copies.on_head(former, epoch);
        on_commit(head_.epoch, head_.kind);
        stop_if_misfit(job_misfit(shared, head_, peers.self.id));
        if (head_.is_finished && !final_event) {
            shared.log(false, "finished",
                       "the job has finished at epoch " + std::to_string(head_.epoch));
            diagnostics_.on_commit();
            final_event = checkpoint_finished<summary_bytes>{head_.epoch, head_.latest().summary};
        }
        if (final_event || head_.generation != former.generation) leave_generation();
        if (final_event) return;
        if (head_.generation != former.generation) enter_generation();
        if (head_.epoch != former.epoch &&
            (!former.has_committed() || head_.kind == epoch_kind::end))
            janitor_.sweep_soon();
        if (as_member) as_member->on_head(head_);
        if (as_leader) as_leader->on_head();
    }
    void leave_generation() {
        if (as_member) {
            standby_since_ = shared.now;
            owes_standby = true;
            promised_until_ = at_once;
            has_dropped_work_ = shared.is_stopping && has_uncommitted_work();
        }
        as_member.reset();
        as_leader.reset();
        peers.forget_messages();
        for (const char* each : {"object_damaged", "transfer_failed", "store_slow",
                                 "cleanup_failed", "message_refused"})
            shared.resolve(each);
    }
    void enter_generation() {
        assert(!as_member && !as_leader);
        const std::uint32_t index = head_.index_of(peers.self.id);
        if (index != nobody) {
            as_member.emplace(shared, head_, index);
            owes_standby = has_dropped_work_ = false;
            promised_until_ = at_once;
            if (!restore.is_running()) restore_timeout_ = head_.timeout();
            restore.start();
        }
        if (index == 0) as_leader.emplace(shared, peers, link);
        if (!head_.has_committed()) {
            timer_.on_generation();
            diagnostics_.expect_commit_after({});
        }
        recovery_.emplace(shared, peers, link, timer_);
        janitor_.sweep_soon();
        search();
        for (auto& [from, received] : std::exchange(early_, {}))
            peers.messages.emplace_front(from, std::move(received));
        diagnostics_.log_generation();
    }

    // Writing the head
    bool may_add_inputs() const {
        return !shared.inputs.to_add().empty() && has_contact() &&
               head_.has_ties() != shared.options.tied_inputs.empty();
    }
    void write_head() {
        std::optional<head> next = proposal();
        // New inputs are written in batches, or the leader's writes would all conflict.
        const bool is_batch_due =
            shared.now >= next_input_write_ || (as_member && as_member->awaits_inputs());
        if (may_add_inputs() && (next || is_batch_due)) {
            if (!next) next = head_;
            shared.inputs.add_to(*next);
            next_input_write_ = shared.now + shared.read_period() + 4 * link.latency();
        }
        if (!next) return;
        janitor_.prune(*next);
        link.write(std::move(*next));
    }
    /// What this worker would write next, by urgency.
    std::optional<head> proposal() {
        if (as_leader && as_leader->may_finish() && !janitor_.is_busy() &&
            shared.inputs.to_add().empty()) {
            head next = head_;
            next.is_finished = true;
            next.waiting_for.clear();
            return next;
        }
        if (recovery_->has_replies()) {
            const call own_reply = reply_to({});
            if (auto next = recovery_->successor(own_reply, copies.next_plan())) {
                if (next->is_member(peers.self.id) && (!shared.is_stopping || defers_stop()))
                    promise_to_stay();
                return next;
            }
        }
        if (!as_leader || as_leader->pause.is_active()) return std::nullopt;
        if (auto next = as_leader->commit()) {
            recovery_->update_timeouts(*next);
            return next;
        }
        // A side that has cause but is too small for a generation must let go.
        if (!as_leader->is_heartbeat_due() || !recovery_->cause().empty()) return std::nullopt;
        head next = head_;
        next.waiting_for = as_leader->waiting_for();
        if (next.waiting_for.size() > max_awaited) next.waiting_for.resize(max_awaited);
        return next;
    }

    static constexpr std::size_t max_awaited = 16;

    const head& head_ = link.current();
    epoch_timer timer_{shared, link};
    store_probe probe_{shared};
    read_probe read_probe_{shared, peers, link};
    janitor janitor_{shared};
    diagnostics diagnostics_{shared, peers, link};
    std::optional<recovery> recovery_; ///< from the first turn on

    std::map<crdt::replica_id, message> early_; ///< of generations that the link has yet to read
    time_point next_pulse_ = at_once, next_search_ = at_once, next_input_write_ = at_once;
    time_point standby_since_ = at_once, promised_until_ = at_once;
    time_point stop_deadline_ = never; ///< a stop waits no longer to add inputs or to be planned
    time_point give_up_ = never;       ///< the end of the wait for a last epoch
    duration restore_timeout_{0};      ///< the head's timeout when the restore began
    bool has_dropped_work_ = false;    ///< its generation was replaced after stop(), uncommitted
};

} // namespace joinery::stream::detail::checkpointing
