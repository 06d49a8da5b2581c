// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "transport.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// A new worker knows the members from the head before it has met them.
inline std::string worker_name(const transport& peers, const head& current, crdt::replica_id id) {
    return current.is_member(id) ? current.members[current.index_of(id)].name : peers.name_of(id);
}

inline std::string progress_text(const transport& peers, const head& current,
                                 const warm_up_progress& cold) {
    std::vector<std::string> names;
    for (const auto& [id, percent] : cold)
        names.push_back(worker_name(peers, current, id) + " (" + std::to_string(percent) + " %)");
    return listed(names);
}

/// The leader's plan as this worker has heard it, also for the log and the status. The leader
/// cancels a plan by no longer repeating it.
class announced_plan {
public:
    announced_plan(context& shared, const transport& peers, const head& current)
        : context_(shared), transport_(peers), head_(current) {}

    /// Null if there is none.
    const rescale_plan* get() const {
        const bool is_valid = context_.now < expiry_ || head_.awaits_rescale();
        return generation_ == head_.generation && is_valid ? &plan_ : nullptr;
    }
    std::vector<crdt::replica_id> members() const {
        return get() != nullptr ? plan_.members_after(head_) : std::vector<crdt::replica_id>();
    }
    void describe(checkpointer_status& into) const {
        if (get() == nullptr) return;
        into.planned_members = member_names();
        for (const auto& [id, percent] : plan_.cold)
            into.warming_up[worker_name(transport_, head_, id)] = percent;
    }

    /// Returns false if the call is outdated, or not the leader's.
    bool on_call(crdt::replica_id from, const call& received) {
        if (received.number != head_.token() || head_.index_of(from) != 0) return false;
        if (get() != nullptr && received.plan.number < plan_.number) return false;
        const bool is_new = get() == nullptr || received.plan.number != plan_.number;
        plan_ = received.plan;
        generation_ = head_.generation;
        expiry_ = context_.now + 10 * context_.options.roll_call;
        if (plan_.cold.empty()) return true;
        if (is_new)
            log("a rescale is planned, with the members " + listed(member_names()));
        else if (context_.now >= next_log_)
            log("the rescale waits for the warm-up of " +
                progress_text(transport_, head_, plan_.cold));
        return true;
    }

private:
    static constexpr std::chrono::seconds log_period{5};

    std::vector<std::string> member_names() const {
        std::vector<std::string> names;
        for (const crdt::replica_id id : members())
            names.push_back(worker_name(transport_, head_, id));
        return names;
    }
    void log(const std::string& message) {
        context_.log(false, "warm_up", message);
        next_log_ = context_.now + log_period;
    }

    context& context_;
    const transport& transport_;
    const head& head_;
    rescale_plan plan_;
    std::optional<std::uint64_t> generation_; ///< of the plan
    time_point expiry_ = at_once, next_log_ = at_once;
};

} // namespace joinery::stream::detail::checkpointing
