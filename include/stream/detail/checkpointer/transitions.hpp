// SPDX-License-Identifier: Apache-2.0
#pragma once

// How one head follows from another.

#include "../../../containers/hex.hpp"
#include "../../plan.hpp"
#include "head.hpp"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// A member's name in a plan. These sort as the indexes do.
inline std::string plan_name(std::size_t index) { return containers::to_hex(index, 8); }

inline plan plan_of(std::uint64_t generation, std::size_t members,
                    std::vector<std::uint32_t> owners) {
    plan result{generation, {}, 0, std::move(owners), ack_policy::nobody};
    for (std::size_t index = 0; index < members; ++index)
        result.members.push_back(plan_name(index));
    return result;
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

/// The same for owners that lie anywhere in `next`.
inline void reassign(const std::vector<std::uint32_t*>& places,
                     const std::vector<member_record>& former, const head& next) {
    std::vector<std::uint32_t> owners;
    for (const std::uint32_t* each : places) owners.push_back(*each);
    owners = reassigned(std::move(owners), former, next);
    for (std::size_t i = 0; i < places.size(); ++i) *places[i] = owners[i];
}

/// Groups with inputs are spread apart from the other groups. So are inputs that have ended, which
/// are no work, from the other inputs.
inline void assign_owners(head& next, const std::vector<member_record>& former) {
    std::set<std::uint32_t> tied;
    std::vector<std::uint32_t*> tied_groups, other_groups, open_inputs, ended_inputs;
    for (auto& [name, owner] : next.inputs) {
        if (const auto tie = next.ties.find(name); tie != next.ties.end())
            tied.insert(tie->second);
        else
            (next.latest().has_ended(name) ? ended_inputs : open_inputs).push_back(&owner);
    }
    for (std::uint32_t group = 0; group < next.owners.size(); ++group)
        (tied.contains(group) ? tied_groups : other_groups).push_back(&next.owners[group]);
    for (const auto* places : {&tied_groups, &other_groups, &open_inputs, &ended_inputs})
        reassign(*places, former, next);
    for (auto& [name, owner] : next.inputs)
        if (const auto tie = next.ties.find(name); tie != next.ties.end())
            owner = next.owners[tie->second];
}

inline group_set groups_of(const head& current, crdt::replica_id worker) {
    const std::uint32_t index = current.index_of(worker);
    group_set groups;
    for (std::uint32_t group = 0; index != nobody && group < current.owners.size(); ++group)
        if (current.owners[group] == index) groups.insert(group);
    return groups;
}

/// The groups that would move to the worker in a generation of these members.
inline group_set groups_gained(const head& current, const std::vector<crdt::replica_id>& members,
                               crdt::replica_id worker) {
    if (std::ranges::count(members, worker) == 0) return {};
    head next;
    next.owners = current.owners;
    next.inputs = current.inputs;
    next.ties = current.ties;
    for (const crdt::replica_id id : members) next.members.emplace_back().id = id;
    assign_owners(next, current.members);
    group_set groups = groups_of(next, worker);
    for (const std::uint32_t group : groups_of(current, worker)) groups.erase(group);
    return groups;
}

/// The most bytes of journals that one member of `next` has to fetch.
inline std::uint64_t largest_fetch(const head& former, const head& next) {
    std::map<std::uint32_t, std::uint64_t> bytes; // by member
    for (const auto& [group, journal] : next.latest().journals) {
        const std::uint32_t before = former.owners[group], owner = next.owners[group];
        if (before == nobody || former.members[before].id != next.members[owner].id)
            bytes[owner] += journal.size();
    }
    std::uint64_t largest = 0;
    for (const auto& each : bytes) largest = (std::max)(largest, each.second);
    return largest;
}

/// Keeps the checkpoints, and abandons the open epoch.
inline void begin_generation(head& next, std::vector<member_record> members, std::string cause) {
    constexpr std::size_t max_abandoned = 16;
    if (!next.members.empty() && next.kind == epoch_kind::regular)
        next.abandoned.insert(next.abandoned.begin(), {next.generation, next.epoch + 1});
    if (next.abandoned.size() > max_abandoned) next.abandoned.pop_back();

    // After a rollback the checkpoint may have inputs that were forgotten since.
    for (const auto& each : next.latest().inputs) next.inputs.emplace(each.first, nobody);

    assign_owners(next, std::exchange(next.members, std::move(members)));
    ++next.generation;
    next.cause = std::move(cause);
    next.kind = epoch_kind::regular;
    next.waiting_for.clear();
}

/// Begins a generation whose owners match groups_gained, regardless of its leader. Groups go first
/// to the former members in their former order, and then to new members in the order of their ids.
inline void begin_predicted_generation(head& next, std::vector<member_record> members,
                                       std::string cause) {
    std::vector<member_record> ordered = members;
    std::ranges::sort(ordered, {}, [&](const member_record& each) {
        return std::pair(next.index_of(each.id), each.id);
    });
    begin_generation(next, std::move(ordered), std::move(cause));
    assign_owners(next, std::exchange(next.members, std::move(members))); // this moves nothing
}

/// Turns a job's head into the first of a new job. Generations and epochs continue, so that the
/// names of objects and of the sink's transactions stay unique.
inline void begin_copy(head& next, const kept_checkpoint& chosen) {
    next.job_id = wire::mix(next.job_id, chosen.about.epoch);
    next.checkpoints = {chosen};
    if (next.has_journals() && chosen.content.journals.empty()) { // it is older than the features
        next.features.clear();
        next.ties.clear();
    }
    begin_generation(next, {}, "a copy of epoch " + std::to_string(chosen.about.epoch));
    next.is_finished = false;
    next.timeout_ms = next.delay_ms = 0;
    next.garbage.clear();
    next.abandoned.clear();
    next.history.clear();
}

/// What a job with journals restores before its first commit, as a checkpoint of epoch 0.
inline kept_checkpoint empty_checkpoint(const head& current) {
    kept_checkpoint result{};
    for (std::uint32_t group = 0; group < current.owners.size(); ++group) {
        result.content.groups[group] = {};
        result.content.journals[group] = {};
    }
    return result;
}

/// Puts a copy of the latest checkpoint in front, with another position for one input, and begins
/// a generation without members. The copy has an epoch of its own, so the original keeps its
/// meaning as a savepoint and as the target of a rollback. A job without a commit stays at epoch 0,
/// by which its workers know that it is new.
inline void move_input(head& next, const std::string& input, std::string position) {
    assert(next.has_journals());
    constexpr std::string_view cause = "a seek of ";
    if (next.checkpoints.empty()) next.checkpoints.push_back(empty_checkpoint(next));
    kept_checkpoint moved = next.checkpoints.front();
    // Successive seeks share one checkpoint, so that the head does not grow with each.
    if ((next.cause.starts_with(cause) || next.epoch == 0) && moved.savepoints.empty())
        next.checkpoints.erase(next.checkpoints.begin());
    const bool is_new_job = next.checkpoints.empty() && next.epoch == 0;
    moved.savepoints.clear();
    moved.content.inputs[input] = {std::move(position), false};
    next.checkpoints.insert(next.checkpoints.begin(), std::move(moved));
    begin_generation(next, {}, std::string(cause) + input);
    if (!is_new_job) next.checkpoints.front().about.epoch = ++next.epoch;
    next.last_rollback = {next.generation, next.epoch};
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
    // A rollback can bring a forgotten input back, so its tie stays as long as a checkpoint has it.
    std::erase_if(next.ties, [&](const auto& tie) {
        const auto has_it = [&](const auto& it) { return it.content.inputs.contains(tie.first); };
        return !next.inputs.contains(tie.first) && std::ranges::none_of(next.checkpoints, has_it);
    });
}

inline void commit_epoch(head& next, kept_checkpoint result, epoch_kind kind, std::size_t keep) {
    constexpr std::size_t max_history = 16;
    next.epoch = result.about.epoch;
    next.kind = kind;
    next.waiting_for.clear();
    next.history.insert(next.history.begin(), result.about);
    if (next.history.size() > max_history) next.history.pop_back();
    next.checkpoints.insert(next.checkpoints.begin(), std::move(result));
    retain(next, keep);
}

/// Drops those of the inputs that have ended in the checkpoint just committed. Nothing is dropped
/// once all have ended, since a job without inputs would never finish.
inline void forget_inputs(head& next, const std::set<std::string>& names) {
    assert(next.has_committed());
    manifest& content = next.checkpoints.front().content;
    if (!content.has_open_input() && !next.has_new_input()) return;
    for (const std::string& name : names) {
        if (!content.has_ended(name)) continue;
        content.inputs.erase(name);
        next.inputs.erase(name);
    }
}

} // namespace joinery::stream::detail::checkpointing
