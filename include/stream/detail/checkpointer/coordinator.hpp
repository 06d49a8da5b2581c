// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "janitor.hpp"
#include "leader.hpp"
#include "member.hpp"
#include "recovery.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace joinery::stream::detail::checkpointing {

/// The parts of one worker's checkpointer, and the order in which they run:
///
///     network   who is alive, and messages to them
///     link      the head
///     watch     when to replace the head's generation
///     part      this worker's share of that generation, if it is a member
///     lead      the epochs of that generation, if it is the first member
///     cleaner   erases old objects for the first member
class coordinator {
public:
    coordinator(const gossip::config& settings, std::uint64_t seed, checkpointer_options options,
                summary_merger merge)
        : with{std::move(options), merge}, network(with, settings, seed) {}
    coordinator(const coordinator&) = delete;
    coordinator& operator=(const coordinator&) = delete;

    context with;
    courier network;
    head_link link{with};
    std::optional<recovery> watch; ///< from the first turn on
    std::optional<member> part;
    std::optional<leader> lead;
    janitor cleaner{with};

    std::deque<request> answers; ///< wait for the next turn, which knows the time
    std::optional<member::event> end;
    bool owes_standby = false;     ///< the processor has not polled that event
    std::uint64_t unconfirmed = 0; ///< the generation of a restore that it has polled
    std::uint64_t epoch = 0;       ///< the last that is known to be committed
    time_point committed = at_once;

    void turn(time_point now) {
        with.now = (std::max)(with.now, now);
        if (!watch) {
            watch.emplace(with, network, link);
            committed = standby_since_ = with.now;
        }
        if (with.now >= next_pulse_) pulse();
        while (auto done = take_first(answers)) take(std::move(*done));
        while (const auto came = take_first(network.calls)) take(came->first, came->second);
        log_failure();
        if (end) return network.letters.clear();
        run_generation();
        watch->advance();
        if (link.can_write())
            if (std::optional<head> next = proposal()) {
                cleaner.prune(*next);
                link.write(std::move(*next));
            }
        link.read_if_due();
        if (with.is_stopping && may_stop()) end = checkpoint_stopped{};
        log_failure();
    }
    time_point next_deadline() const {
        const time_point soonest = (std::min)(next_pulse_, network.next_deadline());
        if (end) return soonest;
        return (std::min)(soonest,
                          (std::min)(link.next_deadline(), lead ? lead->next_deadline() : never));
    }

    /// The processor has confirmed a restore or failed in it, so it does not hang.
    void note_response(std::uint64_t generation) {
        if (unconfirmed == 0 || generation != unconfirmed) return;
        unconfirmed = 0;
        const bool has_another = part && link.current().generation != generation;
        restore_due_ = has_another ? with.now + link.current().timeout() : never;
    }
    void fail(std::string reason) {
        if (!part || !watch) return;
        part->fail();
        watch->note_failure(reason.substr(0, 256));
        const notice& known = part->known();
        std::uint64_t last = known.kind == epoch_kind::regular ? 0 : known.epoch;
        if (known.next.value_or(epoch_kind::regular) != epoch_kind::regular) last = known.epoch + 1;
        // A read that is under way may have been answered before.
        failure_ = failure{known.generation, last, with.head_reads + 2, std::move(reason)};
        log_failure();
    }

private:
    struct failure {
        std::uint64_t generation;
        std::uint64_t last_epoch; ///< of that generation; 0 if it has not begun
        std::uint64_t after_read;
        std::string reason;
    };

    // Peers close their connections after the last commit, and may hear of it before this worker.
    void log_failure() {
        if (!failure_) return;
        const failure& it = *failure_;
        const bool is_current = part && part->known().generation == it.generation;
        const bool is_planned =
            (is_current && part->known().kind != epoch_kind::regular) ||
            std::ranges::any_of(link.current().history, [&](const epoch_record& each) {
                return each.generation == it.generation && each.epoch == it.last_epoch;
            });
        const bool may_commit = it.last_epoch != 0 && is_current && !end;
        if (!is_planned && may_commit && with.head_reads < it.after_read) return;
        with.log(!is_planned, is_planned ? "generation_ended" : "processor_failed",
                 "generation " + std::to_string(it.generation) +
                     (is_planned ? " has committed its last epoch; the processor then said: "
                                 : " cannot go on: ") +
                     it.reason);
        failure_.reset();
    }
    // Only a change of the head shows that the members are alive.
    void check_contact() {
        const auto& members = link.current().members;
        const auto is_live = [&](const member_record& it) { return network.live.contains(it.id); };
        if (part || end || members.empty() || link.unchanged_for() > with.options.head_timeout ||
            std::ranges::any_of(members, is_live)) {
            contact_ = link.clock();
            with.resolve("members_unreachable");
        } else if (link.clock() - link.unchanged_for() > contact_ + with.options.head_timeout) {
            with.report("members_unreachable",
                        "the job " + with.options.job +
                            " goes on in the store, but no member answers this worker: look for "
                            "another secret, cluster label or job name, or blocked UDP to " +
                            members.front().address);
        }
    }
    void pulse() {
        next_pulse_ = with.now + std::min<duration>(with.options.roll_call / 5,
                                                    std::chrono::milliseconds(100));
        if (!part && !owes_standby) restore_due_ = never;
        if (with.now >= restore_due_)
            with.report("restore_overdue",
                        "this worker's restore is not confirmed within the timeout");
        else
            with.resolve("restore_overdue");
        const bool has_changed = network.pulse();
        check_contact();
        if (with.now >= next_search_) search();
        if (!has_changed) return;
        watch->review_members();
        std::erase_if(early_, [&](const auto& each) { return !network.live.contains(each.first); });
    }
    void search() {
        next_search_ = with.now + with.read_period();
        network.look_for(link.current().members);
    }
    void run_generation() {
        const head& at = link.current();
        if (part && with.is_stopping) part->stop();
        do { // the first member's letters to itself need no further turn
            while (auto came = take_first(network.letters))
                take(came->first, std::move(came->second));
            if (part && part->advance()) network.post({at.members.data(), 1}, part->reported());
            if (lead) lead->advance();
        } while (!network.letters.empty());
        if (lead) cleaner.advance(at);
        const std::uint64_t newest = (std::max)(at.epoch, part ? part->known().epoch : 0);
        if (newest <= epoch) return;
        epoch = newest;
        committed = with.now;
        watch->note_commit();
    }
    // If the generation has failed, no last epoch will come; but news of one may be on its way.
    bool may_stop() {
        if (!part) return true;
        if (part->known().kind == epoch_kind::rescale) {
            if (part->reported().has_confirmed_last) return true;
            if (!part->has_failed()) return false;
        }
        const bool is_broken = !watch->cause().empty();
        give_up_ = is_broken ? (std::min)(give_up_, with.now + 2 * with.read_period()) : never;
        return with.now >= give_up_;
    }

    // Messages
    call own_answer(std::uint64_t number) const {
        const bool is_ready =
            link.is_readable() && with.now < restore_due_ && !with.is_stopping && !end;
        return {is_ready ? call::kind::ready : call::kind::not_ready, number,
                part ? 0 : ms_of(with.now - standby_since_)};
    }
    void take(crdt::replica_id from, const call& said) {
        if (said.what == call::kind::question) return network.send(from, own_answer(said.number));
        if (said.what == call::kind::new_head) {
            if (said.number > link.current().sequence) link.hurry();
            return;
        }
        watch->take(from, said);
        if (lead) lead->take(from, said);
    }
    void take(crdt::replica_id from, letter said) {
        const head& at = link.current();
        const std::uint64_t generation =
            std::visit([](const auto& it) { return it.generation; }, said);
        if (generation < at.generation) return;
        if (generation > at.generation) {
            early_[from] = std::move(said);
            link.hurry();
        } else if (auto* news = std::get_if<notice>(&said)) {
            if (part && from == at.members.front().id) part->learn(std::move(*news));
        } else if (lead) {
            lead->take(from, std::get<report>(std::move(said)));
        }
    }

    // The store
    void take(request done) {
        if (done.lane == request::purpose::cleanup) return cleaner.answered(std::move(done));
        if (done.lane == request::purpose::state) {
            if (part) part->answered(std::move(done));
            return;
        }
        const std::optional<head> former = link.answered(done);
        if (!former) return;
        const head& at = link.current();
        if (done.what == request::kind::put &&
            (!lead || at.generation != former->generation || at.is_finished))
            for (const auto& each : network.live)
                network.send(each.first, {call::kind::new_head, at.sequence});
        learn(at, *former);
    }
    void learn(const head& at, const head& former) {
        std::erase_if(with.inputs,
                      [&](const std::string& name) { return at.inputs.contains(name); });
        if (!end) end = final_event(at);
        if (end || at.generation != former.generation) leave_generation();
        if (end) return;
        if (at.generation != former.generation) enter_generation(at);
        if (at.epoch != former.epoch && (!former.has_committed() || at.kind == epoch_kind::end))
            cleaner.sweep_soon();
        if (part) part->learn(notice::of(at));
    }
    std::optional<member::event> final_event(const head& at) {
        std::string misfit = with.fault_of(at.latest().summary);
        if (at.owners.size() != with.options.key_groups)
            misfit = "it began with " + std::to_string(at.owners.size()) + " key groups, not " +
                     std::to_string(with.options.key_groups) + ", and that number cannot change";
        else if (at.is_finished && !with.inputs.empty())
            misfit = "it has finished without " + listed({with.inputs.begin(), with.inputs.end()});
        if (!misfit.empty()) {
            misfit = "this worker does not fit the job " + with.options.job + ": " + misfit;
            with.report("job_differs", misfit);
            return checkpoint_stopped{misfit};
        }
        if (!at.is_finished) return std::nullopt;
        with.log(false, "finished", "the job has finished at epoch " + std::to_string(at.epoch));
        return checkpoint_finished<summary_bytes>{at.epoch, at.latest().summary};
    }
    void leave_generation() {
        if (part) {
            standby_since_ = with.now;
            owes_standby = true;
        }
        part.reset();
        lead.reset();
        network.forget_letters();
        for (const char* each : {"object_damaged", "transfer_failed", "store_slow",
                                 "cleanup_failed", "message_refused"})
            with.resolve(each);
    }
    void enter_generation(const head& at) {
        const std::uint32_t index = at.index_of(network.self.id);
        if (index != nobody) {
            part.emplace(with, at, index);
            owes_standby = false;
            restore_due_ = (std::min)(restore_due_, with.now + at.timeout());
        }
        if (index == 0) lead.emplace(with, network, at);
        watch.emplace(with, network, link);
        cleaner.sweep_soon();
        search();
        for (auto& [from, said] : std::exchange(early_, {}))
            network.letters.emplace_front(from, std::move(said));
        with.log(false, "generation",
                 "generation " + std::to_string(at.generation) + " (" + at.cause +
                     ") is at epoch " + std::to_string(at.epoch) + ", members: " +
                     std::to_string(at.members.size()) + (part ? "" : "; this worker stands by"));
    }

    /// What this worker would write next, by urgency.
    std::optional<head> proposal() {
        const head& at = link.current();
        if (at.sequence != 0 && !with.inputs.empty()) {
            head next = at;
            for (const std::string& name : with.inputs) next.inputs.emplace(name, nobody);
            return next;
        }
        if (lead && lead->may_finish() && !cleaner.is_busy()) {
            head next = at;
            next.is_finished = true;
            next.waiting_for.clear();
            return next;
        }
        if (auto next = watch->successor(own_answer(0))) return next;
        if (!lead) return std::nullopt;
        if (auto next = lead->commit()) {
            watch->settle(*next);
            return next;
        }
        // A heartbeat. A side that has cause but is too small for a generation must let go.
        if (link.unchanged_for() < with.options.head_timeout / 4 || !watch->cause().empty())
            return std::nullopt;
        head next = at;
        next.waiting_for = lead->waiting_for();
        if (next.waiting_for.size() > max_awaited) next.waiting_for.resize(max_awaited);
        return next;
    }

    static constexpr std::size_t max_awaited = 16;

    std::map<crdt::replica_id, letter> early_; ///< of generations that the link has yet to read
    time_point next_pulse_ = at_once, next_search_ = at_once, standby_since_ = at_once;
    time_point restore_due_ = never; ///< from then on the processor counts as hung
    time_point give_up_ = never;     ///< waiting for a last epoch
    duration contact_{0};            ///< by the link's clock: since then no member has answered
    std::optional<failure> failure_; ///< until it is logged
};

} // namespace joinery::stream::detail::checkpointing
