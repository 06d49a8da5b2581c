// SPDX-License-Identifier: Apache-2.0
#pragma once

// How one head follows from another.

#include "../../../containers/hex.hpp"
#include "../../plan.hpp"
#include "head.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// A member's name in a plan. These sort as the indexes do.
inline std::string plan_name(std::size_t index) { return containers::to_hex(index, 8); }

inline plan plan_of(std::uint64_t generation, std::size_t members,
                    std::vector<std::uint32_t> owners) {
    plan made{generation, {}, 0, std::move(owners), ack_policy::nobody};
    for (std::size_t index = 0; index < members; ++index) made.members.push_back(plan_name(index));
    return made;
}

/// Spreads items evenly over the members of `next`, and moves as few as possible.
inline std::vector<std::uint32_t> reassigned(std::vector<std::uint32_t> owners,
                                             const std::vector<member_record>& former,
                                             const head& next) {
    const auto count = static_cast<std::uint32_t>(next.members.size());
    if (count == 0) return std::vector<std::uint32_t>(owners.size(), nobody);
    std::vector<std::uint32_t> index; // `count` stands for all that are gone
    for (const member_record& each : former)
        index.push_back((std::min)(next.index_of(each.id), count));
    for (std::uint32_t& owner : owners) owner = owner == nobody ? count : index[owner];
    const plan before = plan_of(0, std::size_t{count} + 1, std::move(owners));
    return before.successor({before.members.begin(), before.members.end() - 1}, 0).owners;
}

/// Keeps the checkpoints, and abandons the open epoch.
inline void begin_generation(head& next, std::vector<member_record> members, std::string cause) {
    constexpr std::size_t max_abandoned = 16;
    if (!next.members.empty() && next.kind == epoch_kind::regular)
        next.abandoned.insert(next.abandoned.begin(), {next.generation, next.epoch + 1});
    if (next.abandoned.size() > max_abandoned) next.abandoned.pop_back();

    const std::vector<member_record> former = std::exchange(next.members, std::move(members));
    next.owners = reassigned(std::move(next.owners), former, next);
    // Inputs that have ended are no work, so they are spread apart from the others.
    for (const bool has_ended : {false, true}) {
        std::vector<std::uint32_t> owners;
        std::vector<std::uint32_t*> places;
        for (auto& [name, owner] : next.inputs) {
            const auto at = next.latest().inputs.find(name);
            if (has_ended != (at != next.latest().inputs.end() && at->second.second)) continue;
            owners.push_back(owner);
            places.push_back(&owner);
        }
        owners = reassigned(std::move(owners), former, next);
        for (std::size_t i = 0; i < places.size(); ++i) *places[i] = owners[i];
    }
    ++next.generation;
    next.cause = std::move(cause);
    next.kind = epoch_kind::regular;
    next.waiting_for.clear();
}

/// Turns a job's head into the first of a new job. Generations and epochs continue, so that the
/// names of objects and of the sink's transactions stay unique.
inline void begin_copy(head& next, const kept_checkpoint& chosen) {
    next.job_id = wire::mix(next.job_id, chosen.about.epoch);
    next.checkpoints = {chosen};
    begin_generation(next, {}, "a copy of epoch " + std::to_string(chosen.about.epoch));
    next.is_finished = false;
    next.timeout_ms = next.delay_ms = 0;
    next.garbage.clear();
    next.abandoned.clear();
    next.history.clear();
}

/// Drops the checkpoints behind the first `keep`, except savepoints. The objects that only they
/// name become garbage.
inline void retain(head& next, std::size_t keep) {
    std::vector<kept_checkpoint> kept;
    for (kept_checkpoint& each : next.checkpoints) {
        if (kept.size() < keep || !each.savepoints.empty())
            kept.push_back(std::move(each));
        else
            for (const auto& object : each.content.objects) next.garbage.insert(object.first);
    }
    for (const kept_checkpoint& each : kept)
        for (const auto& object : each.content.objects) next.garbage.erase(object.first);
    next.checkpoints = std::move(kept);
}

inline void commit_epoch(head& next, kept_checkpoint made, epoch_kind kind, std::size_t keep) {
    constexpr std::size_t max_history = 16;
    next.epoch = made.about.epoch;
    next.kind = kind;
    next.waiting_for.clear();
    next.history.insert(next.history.begin(), made.about);
    if (next.history.size() > max_history) next.history.pop_back();
    next.checkpoints.insert(next.checkpoints.begin(), std::move(made));
    retain(next, keep);
}

} // namespace joinery::stream::detail::checkpointing
