// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "admission.hpp"
#include "epoch_timer.hpp"
#include "features.hpp"
#include "transitions.hpp"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Watches one generation, and decides when it is replaced.
///
/// Invariant  only a member can have cause. Any other worker waits until the head stands still, so
///            the sides of a partition do not take turns. Safety depends on none of this.
class recovery {
public:
    recovery(context& shared, transport& peers, const head_link& link, const epoch_timer& timer)
        : context_(shared),
          transport_(peers),
          link_(link),
          timer_(timer),
          head_(link.current()),
          index_(head_.index_of(peers.self.id)),
          entered_(shared.now),
          first_timeout_(head_.timeout()) {
        review_members();
    }

    /// A death from before this generation is no cause: that worker has answered since. A goodbye
    /// is final.
    void review_members() {
        dead_.clear();
        for (const member_record& each : head_.members) {
            if (transport_.live.contains(each.id))
                seen_alive_.insert(each.id);
            else if (seen_alive_.contains(each.id) || transport_.departed.contains(each.id))
                dead_.push_back(each.name);
        }
    }
    void on_failure(const std::string& reason) {
        failure_ = transport_.self.name + " has failed: " + reason;
    }
    /// Sets the timeout and the delay of a head that commits.
    void update_timeouts(head& next) const {
        next.timeout_ms = timer_.timeout_after_commit_ms();
        if (context_.now - entered_ > quiet_period)
            next.delay_ms = ms_of(context_.options.join_delay);
    }

    /// Why this member wants another generation; empty if it does not.
    std::string cause() const {
        if (index_ == nobody) return {};
        if (head_.awaits_rescale()) return "a planned rescale";
        if (!dead_.empty()) return "lost " + listed(dead_);
        if (!failure_.empty()) return failure_;
        if (!timer_.is_overdue()) return {};
        return "no commit within " + std::to_string(head_.timeout_ms) + " ms" +
               (head_.waiting_for.empty() ? "" : ", waiting for " + listed(head_.waiting_for));
    }

    /// Returns true if the reply shows that the worker uses another store.
    bool on_reply(crdt::replica_id from, const call& reply) {
        return call_ && call_->on_reply(from, reply);
    }
    void advance() {
        if (reason().empty()) {
            call_.reset();
            next_call_ = yield_until_ = never;
            has_found_too_few_ = false;
            context_.resolve("commit_lost_elsewhere");
            return context_.resolve("too_few_workers");
        }
        if (next_call_ == never) call_again(context_.now);
        if (call_ && call_->is_stale()) call_.reset();
        if (!call_ && context_.now >= next_call_ && link_.is_readable() &&
            are_enough(transport_.live.size() + 1))
            call_.emplace(context_, transport_, link_);
        if (call_) call_->advance();
    }

    /// Whether a next generation is due, and too few workers have been found to stay for it.
    bool has_found_too_few() const { return has_found_too_few_; }
    bool has_replies() const { return call_ && call_->is_over(); }
    /// The head that follows from the roll call: the next generation, or more time for a restore.
    std::optional<head> successor(const call& own_reply, const rescale_plan* planned) {
        assert(has_replies());
        call_->add(transport_.self, own_reply);
        if (has_lost_commit()) return std::nullopt;
        const admission chosen(*call_, head_, transport_.self.id, context_.options.min_members,
                               first_timeout_, timer_.is_overdue(), invited(planned));
        head next = head_;
        if (!chosen.has_stragglers() && only_restores_slowly()) {
            next.timeout_ms = timer_.timeout_after_expiry_ms();
            return next;
        }

        std::vector<member_record> members = chosen.members();
        if (!are_enough((std::min)(members.size(), call_->count_staying())) || yields())
            return std::nullopt;
        const bool is_retry = !(head_.awaits_rescale() && head_.has_new_input()) &&
                              members.size() == head_.members.size() && keeps_all(members);
        const time_point earliest =
            entered_ + (std::min)(head_.delay(), epoch_timeout_of(context_.options));
        if (is_retry && !head_.awaits_rescale() && context_.now < earliest) {
            call_again(earliest);
            return std::nullopt;
        }
        if (next.sequence == 0) {
            next.job_id = transport_.self.id.value;
            next.owners.assign(context_.options.key_groups, nobody);
        }
        adopt_features(context_, next);
        context_.inputs.add_to(next);
        if (context_.options.warm_up_timeout || planned != nullptr)
            begin_predicted_generation(next, std::move(members), reason());
        else
            begin_generation(next, std::move(members), reason());
        back_off(next, is_retry);
        return next;
    }

private:
    static constexpr auto quiet_period = std::chrono::minutes(10);
    static constexpr auto max_delay = std::chrono::minutes(5);
    static constexpr int max_rank = 25;
    static constexpr std::uint64_t fetched_each_ms = 5000; ///< bytes, by a slow restore

    std::string reason() const {
        const checkpointer_options& options = context_.options;
        if (head_.members.empty())
            return context_.now - entered_ >= options.join_delay ? "the start" : "";
        if (std::string own = cause(); !own.empty()) return own;
        // Members that are still there replace their generation within a roll call or two.
        const duration after_stop = (std::max)(options.join_delay, 4 * options.roll_call);
        if (head_.awaits_rescale() && link_.unchanged_for() >= after_stop)
            return "a planned restart";
        return link_.unchanged_for() > options.head_timeout ? "the head has stood still" : "";
    }

    /// The standbys that may join; nothing if there is no restriction. A recovery invites only the
    /// successors of leavers, unless recoveries have kept a worker out for a whole warm-up.
    std::optional<std::set<crdt::replica_id>> invited(const rescale_plan* planned) const {
        if (planned != nullptr && (head_.awaits_rescale() || !planned->leavers.empty()))
            return planned->joiners;
        if (head_.awaits_rescale()) return std::nullopt;
        const auto& timeout = context_.options.warm_up_timeout;
        if (!timeout || call_->has_joiner(*timeout)) return std::nullopt;
        return std::set<crdt::replica_id>();
    }

    // Older members call first, then the other workers by their ids.
    void call_again(time_point from) {
        int rank = 0;
        for (const auto& each : transport_.live)
            if (std::pair(head_.index_of(each.first), each.first) <
                std::pair(index_, transport_.self.id))
                ++rank;
        if (index_ != nobody) rank = (std::min)(rank, max_rank); // it may be alone with its cause
        next_call_ = from + rank * call_spacing();
        call_.reset();
    }
    duration call_spacing() const { return context_.options.roll_call * 2 / 5; }
    /// Whether another member may have a better generation to write.
    bool should_yield() const {
        if (index_ == nobody || head_.awaits_rescale()) return false;
        const auto has_replied = [&](const member_record& each) {
            return call_->replies().contains(each.id);
        };
        // A link between two other members may be cut. Their roll calls wait for each other, so
        // this one would always end first, and keep them both.
        if (std::ranges::all_of(head_.members, has_replied))
            return timer_.is_overdue() && head_.members.size() > 2;
        // Without the leader, no member may be left that knows all fields of the summary.
        const member_record& leader = head_.members.front();
        return !has_replied(leader) && transport_.live.contains(leader.id) &&
               !context_.fault_of(head_.latest().summary).empty();
    }
    /// Waits once, until the other members have had time for a roll call and a write.
    bool yields() {
        if (!should_yield()) return false;
        if (yield_until_ == never) {
            const int ranks = (std::min)(static_cast<int>(head_.members.size()) - 2, max_rank);
            yield_until_ = context_.now + ranks * call_spacing() + 2 * context_.options.roll_call +
                           2 * link_.latency();
        }
        if (context_.now >= yield_until_) return false;
        call_again(yield_until_);
        return true;
    }
    bool are_enough(std::size_t workers) {
        if (workers >= context_.options.min_members) return true;
        has_found_too_few_ = true;
        if (!context_.is_stopping)
            context_.report("too_few_workers",
                            "a generation needs " + std::to_string(context_.options.min_members) +
                                " ready workers, and there are " + std::to_string(workers));
        call_again(context_.now + context_.options.roll_call / 2);
        return false;
    }
    /// A worker that has not heard of the lost commit itself must not go on either. Witnesses are
    /// remembered while they live, since a reply may be lost.
    bool has_lost_commit() {
        std::erase_if(witnesses_,
                      [&](crdt::replica_id id) { return !transport_.live.contains(id); });
        for (const auto& [id, each] : call_->replies()) {
            if (call_->knows_of_lost_commit(each))
                witnesses_.insert(id);
            else
                witnesses_.erase(id);
        }
        if (witnesses_.empty()) {
            context_.resolve("commit_lost_elsewhere");
            return false;
        }
        context_.report("commit_lost_elsewhere",
                        transport_.name_of(*witnesses_.begin()) +
                            " knows of a commit that the store has lost; see that worker's log");
        call_again(context_.now + context_.read_period());
        return true;
    }
    bool keeps_all(const std::vector<member_record>& members) const {
        std::set<crdt::replica_id> ids;
        for (const member_record& each : members) ids.insert(each.id);
        return std::ranges::all_of(head_.members,
                                   [&](const auto& each) { return ids.contains(each.id); });
    }
    /// A new generation would only make such restores start over.
    bool only_restores_slowly() const {
        if (index_ == nobody || head_.has_committed() || !dead_.empty() || !failure_.empty())
            return false;
        const auto awaits_lost_object = [](const auto& each) {
            return each.second.state.awaits_lost_object;
        };
        if (has_leaver() && std::ranges::any_of(call_->replies(), awaits_lost_object))
            return false; // the leaver would wait for ever
        std::uint64_t longest_ms = 0;
        for (const member_record& each : head_.members) {
            const auto found = call_->replies().find(each.id);
            if (found == call_->replies().end()) return false;
            const roll_call::reply& reply = found->second;
            if (!call_->is_eligible(reply) && !reply.is_stopping()) return false;
            longest_ms = (std::max)(longest_ms, reply.restore_ms());
        }
        return timer_.is_overdue() && head_.timeout_ms < max_wait_ms &&
               longest_ms > head_.timeout_ms / 2;
    }
    bool has_leaver() const {
        return std::ranges::any_of(call_->replies(),
                                   [](const auto& each) { return each.second.is_stopping(); });
    }
    void back_off(head& next, bool is_retry) const {
        // A rescale is a failure only if it changes nothing, as when its joiner has died.
        if (head_.awaits_rescale() && (has_leaver() || !keeps_all(next.members))) {
            next.delay_ms = 0; // an operator is replacing workers
        } else if (!head_.members.empty() && (is_retry || !head_.awaits_rescale())) {
            const bool loses_newest = !next.is_member(head_.members.back().id);
            if (is_retry || loses_newest || !head_.has_committed())
                next.delay_ms = (std::min)(2 * next.delay_ms, ms_of(max_delay));
            if (timer_.is_overdue()) next.timeout_ms = timer_.timeout_after_expiry_ms();
        }
        next.delay_ms = (std::max)(next.delay_ms, ms_of(context_.options.join_delay));
        const std::uint64_t least_ms =
            ms_of(context_.least_timeout()) + largest_fetch(head_, next) / fetched_each_ms;
        next.timeout_ms = std::clamp(least_ms, next.timeout_ms, max_wait_ms);
    }

    context& context_;
    transport& transport_;
    const head_link& link_;
    const epoch_timer& timer_;
    const head& head_;
    std::uint32_t index_; ///< of this worker
    time_point entered_;
    duration first_timeout_;
    std::set<crdt::replica_id> seen_alive_, witnesses_;
    std::vector<std::string> dead_;
    std::string failure_;
    time_point next_call_ = never, yield_until_ = never;
    std::optional<roll_call> call_;
    bool has_found_too_few_ = false;
};

} // namespace joinery::stream::detail::checkpointing
