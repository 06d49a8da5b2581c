// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "head_link.hpp"
#include "roll_call.hpp"
#include "transitions.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Watches one generation, and decides when and by which members it is replaced.
///
/// Invariant  only a member can have cause. Any other worker waits until the head stands still, so
///            the sides of a partition do not take turns. Safety depends on none of this.
class recovery {
public:
    recovery(context& shared, courier& network, const head_link& link)
        : with_(shared),
          network_(network),
          link_(link),
          head_(link.current()),
          index_(head_.index_of(network.self.id)),
          entered_(shared.now),
          committed_(link.clock()) {
        review_members();
    }

    /// A death from before this generation is no cause: that worker has answered since.
    void review_members() {
        dead_.clear();
        for (const member_record& each : head_.members) {
            if (network_.live.contains(each.id))
                seen_alive_.insert(each.id);
            else if (seen_alive_.contains(each.id))
                dead_.push_back(each.name);
        }
    }
    void note_failure(const std::string& reason) {
        failure_ = network_.self.name + " has failed: " + reason;
    }
    void note_commit() {
        longest_ = (std::max)(longest_, stalled());
        committed_ = link_.clock();
    }
    /// Sets the timeout and the delay of a head that commits.
    void settle(head& next) const {
        // A first epoch begins at once and is small, so it says little about the next.
        const duration least =
            head_.has_committed() ? with_.options.epoch_timeout : head_.timeout();
        const duration timeout = (std::max)(least, 2 * (std::max)(longest_, stalled()));
        next.timeout_ms = (std::min)(ms_of(timeout), max_wait_ms);
        if (with_.now - entered_ > quiet_period) next.delay_ms = ms_of(with_.options.join_delay);
    }

    /// Why this member wants another generation; empty if it does not.
    std::string cause() const {
        if (index_ == nobody) return {};
        if (head_.awaits_rescale()) return "a planned rescale";
        if (!dead_.empty()) return "lost " + listed(dead_);
        if (!failure_.empty()) return failure_;
        if (!is_overdue()) return {};
        return "no commit within " + std::to_string(head_.timeout_ms) + " ms" +
               (head_.waiting_for.empty() ? "" : ", waiting for " + listed(head_.waiting_for));
    }

    void take(crdt::replica_id from, const call& said) {
        if (call_) call_->take(from, said);
    }
    void advance() {
        if (reason().empty()) {
            call_.reset();
            next_call_ = never;
            return with_.resolve("too_few_workers");
        }
        if (next_call_ == never) call_again(with_.now);
        if (call_ && call_->is_stale()) call_.reset();
        if (!call_ && with_.now >= next_call_ && link_.is_readable() &&
            are_enough(network_.live.size() + 1))
            call_.emplace(with_, network_);
        if (call_) call_->advance();
    }

    /// The next generation, once a roll call has found one. `own` is this worker's answer.
    std::optional<head> successor(const call& own) {
        if (!call_ || !call_->is_over()) return std::nullopt;
        if (own.what == call::kind::ready)
            call_->ready[network_.self.id] = {network_.self, own.standby_ms};
        std::vector<member_record> members = admitted();
        if (!are_enough(members.size())) return std::nullopt;
        const bool is_retry =
            !(head_.awaits_rescale() && head_.has_new_input()) &&
            std::ranges::equal(members, head_.members, {}, &member_record::id, &member_record::id);
        const time_point earliest =
            entered_ + (std::min)(head_.delay(), with_.options.epoch_timeout);
        if (is_retry && !head_.awaits_rescale() && with_.now < earliest) {
            call_again(earliest);
            return std::nullopt;
        }
        head next = head_;
        if (next.sequence == 0) {
            next.job_id = network_.self.id.value;
            next.owners.assign(with_.options.key_groups, nobody);
        }
        for (const std::string& name : with_.inputs) next.inputs.emplace(name, nobody);
        begin_generation(next, std::move(members), reason());
        back_off(next, is_retry);
        return next;
    }

private:
    static constexpr auto quiet_period = std::chrono::minutes(10);
    static constexpr auto max_delay = std::chrono::minutes(5);
    static constexpr int max_rank = 25;

    duration stalled() const { return link_.clock() - committed_; }
    bool is_overdue() const { return stalled() > with_.options.interval + head_.timeout(); }

    std::string reason() const {
        const checkpointer_options& options = with_.options;
        if (head_.members.empty())
            return with_.now - entered_ >= options.join_delay ? "the start" : "";
        if (std::string own = cause(); !own.empty()) return own;
        // Members that are still there replace their generation within a roll call or two.
        const duration after_stop = (std::max)(options.join_delay, 4 * options.roll_call);
        if (head_.awaits_rescale() && link_.unchanged_for() >= after_stop)
            return "a planned restart";
        return link_.unchanged_for() > options.head_timeout ? "the head has stood still" : "";
    }

    // Older members call first, then the other workers by their ids.
    void call_again(time_point from) {
        int rank = 0;
        for (const auto& each : network_.live)
            if (std::pair(head_.index_of(each.first), each.first) <
                std::pair(index_, network_.self.id))
                ++rank;
        if (index_ != nobody) rank = (std::min)(rank, max_rank); // it may be alone with its cause
        next_call_ = from + rank * (with_.options.roll_call * 2 / 5);
        call_.reset();
    }
    bool are_enough(std::size_t workers) {
        if (workers >= with_.options.min_members) return true;
        if (!with_.is_stopping)
            with_.report("too_few_workers",
                         "a generation needs " + std::to_string(with_.options.min_members) +
                             " ready workers, and there are " + std::to_string(workers));
        call_again(with_.now + with_.options.roll_call / 2);
        return false;
    }
    // A process in a crash loop is new each time, so recovery alone admits nobody.
    std::vector<member_record> admitted() const {
        std::vector<member_record> members;
        for (const member_record& each : head_.members)
            if (call_->ready.contains(each.id)) members.push_back(each);
        if (members.size() < with_.options.min_members || call_->has_joiner(head_))
            for (const auto& [id, each] : call_->ready)
                if (head_.index_of(id) == nobody) members.push_back(each.who);
        return members;
    }
    // A rescale is a failure only if it changes nothing, as when its joiner has died.
    void back_off(head& next, bool is_retry) const {
        if (!head_.members.empty() && (is_retry || !head_.awaits_rescale())) {
            const bool loses_newest = next.index_of(head_.members.back().id) == nobody;
            if (is_retry || loses_newest || !head_.has_committed())
                next.delay_ms = (std::min)(2 * next.delay_ms, ms_of(max_delay));
            if (is_overdue()) next.timeout_ms = (std::min)(2 * next.timeout_ms, max_wait_ms);
        }
        next.delay_ms = (std::max)(next.delay_ms, ms_of(with_.options.join_delay));
        next.timeout_ms = (std::max)(next.timeout_ms, ms_of(with_.options.epoch_timeout));
    }

    context& with_;
    courier& network_;
    const head_link& link_;
    const head& head_;
    std::uint32_t index_; ///< of this worker
    time_point entered_;
    duration committed_, longest_{0}; ///< by the link's clock: the last commit, the longest wait
    std::set<crdt::replica_id> seen_alive_;
    std::vector<std::string> dead_;
    std::string failure_;
    time_point next_call_ = never;
    std::optional<roll_call> call_;
};

} // namespace joinery::stream::detail::checkpointing
