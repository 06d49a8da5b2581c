// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "announced_plan.hpp"
#include "roll_call.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace joinery::stream::detail::checkpointing {

/// The leader's part of a warm-up. It plans the next members, repeats the plan to all workers, and
/// holds the rescale back until the planned ones are warm.
///
/// Invariant  a plan changes only when it loses a worker, since each change wastes loaded copies.
///            Only the first leaver moves the deadline, so none waits for more than the timeout.
class rescale_planner {
public:
    rescale_planner(context& shared, transport& peers, const head_link& link, duration timeout)
        : context_(shared), transport_(peers), link_(link), timeout_(timeout) {}

    bool has_plan() const { return plan_.has_value(); }
    bool is_due() const { return plan_ && is_due_; }

    void on_leaver(std::uint32_t index) {
        if (leavers_.empty()) began_ = context_.now;
        leavers_.insert(index);
    }
    void on_progress(crdt::replica_id from, const call& reply) {
        if (!plan_ || reply.number != plan_->name_in(head_) || !members_.contains(from)) return;
        if (reply.value >= rescale_plan::warm)
            cold_.erase(from);
        else
            cold_[from] = static_cast<std::uint32_t>(reply.value);
    }
    /// Until the last epoch begins.
    void update(const std::optional<roll_call>& standbys, bool wants_rescale) {
        if (standbys) review(*standbys);
        forget_absent_standbys();
        if (plan_ && is_outdated(*plan_)) {
            context_.log(false, "warm_up", "the plan is cancelled, since it has lost a worker");
            plan_.reset();
        }
        if (!plan_ && (!standbys || standbys->is_over())) {
            if (wants_rescale)
                make_plan();
            else
                began_ = never;
        }
        if (plan_ && !is_due_) is_due_ = ends_wait();
    }
    void announce() {
        if (!plan_ || context_.now < next_call_) return;
        next_call_ = context_.now + context_.options.roll_call / 2;
        call content{
            .what = call::kind::plan, .number = head_.token(), .value = sequence_, .plan = *plan_};
        for (const auto& each : cold_)
            if (content.plan.cold.size() < max_listed) content.plan.cold.insert(each);
        transport_.send(transport_.self.id, content);
        for (const auto& each : transport_.live) transport_.send(each.first, content);
    }

private:
    /// So that a plan fits a datagram.
    static constexpr std::size_t max_joiners = 32, max_listed = 8;

    void review(const roll_call& standbys) {
        for (const auto& [id, reply] : standbys.replies()) {
            if (standbys.is_eligible(reply)) eligible_[id] = link_.clock();
            if (reply.is_stopping()) eligible_.erase(id);
        }
    }
    /// A standby keeps its place through a few roll calls, and through an outage of the store.
    void forget_absent_standbys() {
        std::erase_if(eligible_, [&](const auto& each) {
            return !transport_.live.contains(each.first) ||
                   link_.clock() - each.second > 10 * context_.options.roll_call;
        });
    }
    bool is_outdated(const rescale_plan& next) const {
        const auto is_gone = [&](crdt::replica_id id) { return !eligible_.contains(id); };
        return next.leavers != leavers_ || std::ranges::any_of(next.joiners, is_gone);
    }
    void make_plan() {
        rescale_plan next{.number = ++plans_, .leavers = leavers_};
        for (const auto& each : eligible_)
            if (next.joiners.size() < max_joiners) next.joiners.insert(each.first);
        if (next.leavers.empty() && next.joiners.empty() && !head_.has_new_input()) return;
        const auto ids = next.members_after(head_);
        members_ = {ids.begin(), ids.end()};
        cold_.clear();
        for (const crdt::replica_id id : members_) cold_[id] = 0;
        plan_ = std::move(next);
        sequence_ = head_.sequence;
        began_ = (std::min)(began_, context_.now);
        next_call_ = at_once;
        is_due_ = false;
    }
    bool ends_wait() {
        if (members_.size() < context_.options.min_members) return true;
        const duration time = context_.now - began_;
        if (cold_.empty()) {
            context_.log(false, "warm_up",
                         "all planned members are warm after " + std::to_string(ms_of(time)) +
                             " ms");
            return true;
        }
        if (time < timeout_) return false;
        context_.log(true, "warm_up_timeout",
                     "the rescale begins before the warm-up of " +
                         progress_text(transport_, head_, cold_) +
                         " is complete, so output may pause while the rest is loaded");
        return true;
    }

    context& context_;
    transport& transport_;
    const head_link& link_;
    const head& head_ = link_.current();
    duration timeout_;
    std::set<std::uint32_t> leavers_;
    std::map<crdt::replica_id, duration> eligible_; ///< standbys, and when they last were

    std::uint64_t plans_ = 0;
    std::optional<rescale_plan> plan_;
    std::uint64_t sequence_ = 0; ///< of the head that it was made for
    std::set<crdt::replica_id> members_;
    warm_up_progress cold_;
    time_point began_ = never, next_call_ = at_once;
    bool is_due_ = false;
};

} // namespace joinery::stream::detail::checkpointing
