// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "commit_pause.hpp"
#include "last_epoch_gate.hpp"
#include "open_epoch.hpp"
#include "rescale_planner.hpp"
#include "roll_call.hpp"

#include <algorithm>
#include <cassert>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// The first member's extra work in one generation: it begins epochs, and collects their shares.
///
/// Invariant  one epoch is open at a time. A notice tells only of commits that the head has.
class leader {
public:
    leader(context& shared, transport& peers, const head_link& link)
        : pause(shared, link.current()),
          context_(shared),
          transport_(peers),
          link_(link),
          head_(link.current()),
          entered_(link.clock()),
          gate_(shared, link),
          open_(head_) {
        assert(head_.index_of(peers.self.id) == 0);
        if (!has_taken_new_inputs()) inputs_due_ = entered_;
        if (const auto timeout = shared.options.warm_up_timeout)
            planner_.emplace(shared, peers, link, *timeout);
    }

    commit_pause pause;

    /// Why this program cannot merge the members' summaries; empty if it can.
    const std::string& misfit() const { return misfit_; }

    void on_report(crdt::replica_id from, report received, const message_extension& extension,
                   const check_state& checks) {
        const std::uint32_t index = head_.index_of(from);
        if (index == nobody) return;
        if (received.has_restored) restored_.insert(index);
        if (received.has_confirmed_last) confirmed_.insert(index);
        gate_.on_report(index, extension.has_damage, checks);
        has_leaver_ = has_leaver_ || received.is_stopping;
        if (planner_ && received.is_stopping) planner_->on_leaver(index);
        if (received.wanted <= open_.epoch() + 1) wanted_ = (std::max)(wanted_, received.wanted);
        if (received.epoch < open_.epoch() || (received.epoch == open_.epoch() && open_.has(index)))
            return;

        for (const std::string& name : extension.inputs_to_forget)
            if (head_.inputs.contains(name)) inputs_to_forget_.insert(name);
        add_share(index, received.epoch, std::move(received.share));
    }
    /// Returns true if the reply shows that the worker uses another store.
    bool on_reply(crdt::replica_id from, const call& reply) {
        return standbys_ && standbys_->on_reply(from, reply);
    }
    void on_progress(crdt::replica_id from, const call& reply) {
        if (planner_) planner_->on_progress(from, reply);
    }

    /// Closes the open epoch if the head has committed it.
    void on_head() {
        if (head_.epoch < open_.epoch()) return;
        for (const std::string& name : std::exchange(inputs_to_forget_, {}))
            if (!head_.latest().inputs.contains(name)) forgotten_inputs_.insert(name);
        if (!inputs_due_) {
            // The last epoch, the next head and the restore would take about this long again.
            const duration rescale_time = link_.clock() - entered_ + 2 * link_.latency();
            inputs_due_ = link_.clock() + min_run_factor * rescale_time;
        }
        open_ = open_epoch(head_);
        context_.resolve("job_differs");
        kind_.reset();
        complete_.reset();
        has_news_ = true;
    }
    void advance() {
        pause.advance();
        if (standbys_ && standbys_->is_stale()) standbys_.reset();
        if (!standbys_ && transport_.live.size() >= head_.members.size())
            standbys_.emplace(context_, transport_, link_, head_.members);
        if (standbys_) standbys_->advance();
        if (planner_ && !has_begun_last()) planner_->update(standbys_, wants_rescale());
        if (planner_) planner_->announce();
        const epoch_kind wanted = wanted_kind();
        const bool is_last_due = wanted != epoch_kind::regular && !has_begun_last();
        // A check during a restore could be old by its end, and no epoch commits before that.
        awaits_restores_ = is_last_due && !have_all_restored();
        if (gate_.advance(is_last_due && !awaits_restores_, kind_.has_value())) has_news_ = true;
        if (may_begin()) begin_if_due(wanted);
        if (std::exchange(has_news_, false))
            transport_.post(head_.members,
                            {notice::of(head_, kind_), message_extension{head_.token()},
                             check_state{gate_.check()}});
    }
    time_point next_deadline() const {
        if (!may_begin()) return never;
        return (std::max)(began_ + context_.options.interval, gate_.hold_until());
    }

    /// The head that commits the open epoch, once that is complete.
    std::optional<head> commit() const {
        if (!complete_ || !kind_) return std::nullopt;
        head next = head_;
        kept_checkpoint checkpoint = *complete_;
        checkpoint.about.committed_ms = context_.wall_ms;
        checkpoint.notes = {*kind_, head_.last_watermark()};
        // An input may have grown again since it was reported as ended.
        const bool goes_on = kind_ == epoch_kind::end && checkpoint.content.has_open_input();
        commit_epoch(next, std::move(checkpoint), goes_on ? epoch_kind::rescale : *kind_,
                     context_.options.keep);
        forget_inputs(next, inputs_to_forget_);
        return next;
    }
    bool may_finish() const {
        return head_.kind == epoch_kind::end && confirmed_.size() == head_.members.size() &&
               !head_.has_new_input();
    }
    bool is_heartbeat_due() const {
        return link_.since_change() >= context_.options.head_timeout * 3 / 10 ||
               (standbys_ && standbys_->needs_new_head());
    }

    bool have_all_restored() const { return restored_.size() == head_.members.size(); }
    std::vector<std::string> waiting_for() const {
        const auto is_awaited = [&](std::uint32_t index) {
            if (!have_all_restored()) return !restored_.contains(index);
            if (head_.kind == epoch_kind::end) return !confirmed_.contains(index);
            return kind_ && !open_.has(index);
        };
        std::vector<std::string> names;
        for (std::uint32_t index = 0; index < head_.members.size(); ++index)
            if (is_awaited(index)) names.push_back(head_.members[index].name);
        return names;
    }

private:
    /// A generation that has taken in new inputs runs for this many times a rescale's time before
    /// further inputs end it.
    static constexpr int min_run_factor = 10;

    /// Whether an input has got its first owner since the restored checkpoint.
    bool has_taken_new_inputs() const {
        const auto is_new = [&](const auto& input) {
            return input.second != nobody && !head_.latest().inputs.contains(input.first);
        };
        return !head_.checkpoints.empty() && std::ranges::any_of(head_.inputs, is_new);
    }

    void add_share(std::uint32_t index, std::uint64_t epoch, manifest share) {
        const std::string& name = head_.members[index].name;
        const auto refuse = [&](const std::string& why) {
            context_.report("message_refused", "the snapshot of epoch " + std::to_string(epoch) +
                                                   " from " + name + " is refused: " + why);
        };
        if (epoch > open_.epoch()) return refuse("that epoch has not begun");
        if (const std::string fault = context_.fault_of(share.summary); !fault.empty()) {
            if (context_.codec.is_readable(share.summary)) misfit_ = fault;
            return context_.report("job_differs", name + " differs: " + fault);
        }
        // Their owner may not have read the head since.
        std::erase_if(share.inputs,
                      [&](const auto& each) { return forgotten_inputs_.contains(each.first); });
        if (const std::string why = open_.add(head_, index, std::move(share)); !why.empty())
            return refuse(why);
        if (!open_.has_all()) return;
        complete_ = open_.joined(head_, context_.codec);
        if (!complete_) refuse("it does not make a checkpoint with the others");
        if (complete_ && kind_) complete_->about.duration_ms = ms_of(context_.now - began_);
    }

    bool may_begin() const {
        return !kind_ && head_.kind == epoch_kind::regular && restored_.contains(0) &&
               !awaits_restores_ && !link_.has_lost_commit();
    }
    bool has_begun_last() const { return kind_.value_or(head_.kind) != epoch_kind::regular; }
    epoch_kind wanted_kind() const {
        const manifest& last = head_.latest();
        const bool is_idle = !last.has_open_input();
        if (!head_.inputs.empty() && last.inputs.size() == head_.inputs.size() && is_idle)
            return epoch_kind::end;
        const bool rescales = planner_ ? planner_->is_due() : wants_rescale();
        return rescales ? epoch_kind::rescale : epoch_kind::regular;
    }
    bool wants_rescale() const {
        const bool is_idle = !head_.latest().has_open_input();
        const bool may_add_inputs =
            head_.has_committed() && inputs_due_ && (is_idle || link_.clock() >= *inputs_due_);
        return has_leaver_ || (standbys_ && standbys_->has_joiner()) ||
               (may_add_inputs && head_.has_new_input());
    }
    time_point regular_epoch_due(bool is_last_due) const {
        if (wanted_ >= open_.epoch()) return gate_.hold_until();
        const bool is_awaited = is_last_due || (planner_ && planner_->has_plan());
        if (!is_awaited || !gate_.has_damage()) return next_deadline();
        return (std::min)(next_deadline(), began_ + context_.read_period()); // it repairs
    }
    void begin_if_due(epoch_kind wanted) {
        const bool is_last_due = wanted != epoch_kind::regular;
        const bool is_last = is_last_due && gate_.is_open();
        if (!is_last && context_.now < regular_epoch_due(is_last_due)) return;
        kind_ = is_last ? wanted : epoch_kind::regular;
        began_ = context_.now;
        has_news_ = true;
    }

    context& context_;
    transport& transport_;
    const head_link& link_;
    const head& head_;
    duration entered_;                   ///< by the link's clock, as is the next
    std::optional<duration> inputs_due_; ///< from then on new inputs end the generation
    std::set<std::uint32_t> restored_, confirmed_;
    bool has_leaver_ = false;
    bool has_news_ = false; ///< the members need a notice
    std::uint64_t wanted_ = 0;
    last_epoch_gate gate_;
    bool awaits_restores_ = false; ///< before the check for a last epoch
    std::optional<roll_call> standbys_;
    std::optional<rescale_planner> planner_;
    std::set<std::string> forgotten_inputs_;
    std::string misfit_;

    open_epoch open_;
    std::optional<epoch_kind> kind_; ///< once it has begun
    time_point began_ = at_once;
    std::set<std::string> inputs_to_forget_;
    std::optional<kept_checkpoint> complete_;
};

} // namespace joinery::stream::detail::checkpointing
