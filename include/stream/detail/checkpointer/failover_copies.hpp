// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "follower.hpp"
#include "transitions.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// Chooses a member's failover copies among the groups that it would get if any one member were
/// lost, and reports those that are missing.
///
/// Invariant  the budget is checked before a load, since the local store is undefined after an
///            error, and memory gives none.
class failover_copies {
public:
    failover_copies(context& shared, const head& current, crdt::replica_id self)
        : context_(shared), head_(current), self_(self) {}

    /// Whether the state has loaded this group.
    bool holds(std::uint32_t group) const { return held_.contains(group); }

    void on_generation(const head& former, bool continues_lineage) {
        held_.merge(groups_of(former, self_));
        if (!continues_lineage) held_.clear();
        if (std::ranges::is_permutation(former.members, head_.members, {}, &member_record::id,
                                        &member_record::id))
            return;
        settled_ = context_.now + settling_time;
        overdue_ = never;
        skipped_ = 0;
    }
    void predict() {
        candidates_.clear();
        if (!context_.options.has_failover_copies) return;
        for (std::uint32_t lost = 0; lost < head_.members.size(); ++lost) {
            const rescale_plan loss{.leavers = {lost}};
            candidates_.merge(groups_gained(head_, loss.members_after(head_), self_));
        }
    }
    /// The copies lag from each new head on, until a catch-up has brought them all there.
    void on_head() {
        const duration max_lag =
            std::max<duration>(context_.options.warm_up_timeout.value(), settling_time);
        if (!candidates_.empty() && context_.now >= settled_)
            overdue_ = (std::min)(overdue_, context_.now + max_lag);
        report();
    }

    /// Returns the planned groups, and the failover copies that fit beside them.
    group_set add_to(group_set planned, bool may_begin_copies) {
        std::uint64_t used = size_of(groups_of(head_, self_)) + size_of(planned);
        const auto& budget = context_.options.failover_budget_bytes;
        skipped_ = 0;
        for (const std::uint32_t group : by_priority(may_begin_copies)) {
            if (planned.contains(group)) continue;
            const std::uint64_t size = size_of({group});
            // A journal is staged before it is played. The margin also keeps a copy at the limit
            // from being dropped and loaded in turns.
            const std::uint64_t needed = holds(group) ? size : 2 * size;
            if (budget && used + needed > *budget) {
                ++skipped_;
            } else {
                planned.insert(group);
                used += size;
            }
        }
        return planned;
    }
    void on_catch_up(const group_set& followed, const follower& done) {
        held_ = followed;
        const auto is_current = [&](std::uint32_t group) { return done.is_current(group); };
        if (std::ranges::all_of(candidates_, is_current)) overdue_ = never;
        report();
    }

private:
    /// During a rollout, each generation would load other failover copies.
    static constexpr std::chrono::seconds settling_time{30};

    std::uint64_t size_of(const group_set& groups) const {
        const stored_journals& journals = head_.latest().journals;
        std::uint64_t sum = 0;
        for (const std::uint32_t group : groups)
            if (journals.contains(group)) sum += journals.at(group).size();
        return sum;
    }
    std::vector<std::uint32_t> by_priority(bool may_begin_copies) const {
        std::vector<std::uint32_t> groups;
        for (const std::uint32_t group : candidates_)
            if (holds(group)) groups.push_back(group);
        if (!may_begin_copies || context_.now < settled_) return groups;
        for (const std::uint32_t group : candidates_)
            if (!holds(group)) groups.push_back(group);
        return groups;
    }
    void report() {
        if (skipped_ == 0 && context_.now < overdue_) return context_.resolve("copies_missing");
        const std::string cause = skipped_ == 0
                                      ? "this worker's failover copies have not caught up in time"
                                      : "failover_budget_bytes has no room for " +
                                            std::to_string(skipped_) + " of this worker's " +
                                            std::to_string(candidates_.size()) + " failover copies";
        context_.report("copies_missing", cause + ", so a crash may pause the job for longer");
    }

    context& context_;
    const head& head_;
    crdt::replica_id self_;
    group_set candidates_, held_;
    time_point settled_ = never, overdue_ = never;
    std::size_t skipped_ = 0; ///< by the last choice, for lack of room
};

} // namespace joinery::stream::detail::checkpointing
