// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../checkpointer_events.hpp"
#include "../../checkpointer_options.hpp"
#include "../../checkpointer_status.hpp"
#include "manifest.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::checkpointing {

inline constexpr std::uint32_t nobody = ~std::uint32_t{0};
inline constexpr std::uint64_t max_wait_ms = 86'400'000;

/// One run of a worker.
struct member_record {
    crdt::replica_id id;
    std::string name, address, metadata;

    void write(wire::writer& w) const { put_all(w, id, name, address, metadata); }
    void read(wire::reader& r) { get_all(r, id, name, address, metadata); }
};

struct epoch_record : epoch_statistics {
    void write(wire::writer& w) const {
        put_all(w, generation, epoch, state_bytes, uploaded_bytes, duration_ms, committed_ms);
    }
    void read(wire::reader& r) {
        get_all(r, generation, epoch, state_bytes, uploaded_bytes, duration_ms, committed_ms);
    }
};

struct kept_checkpoint {
    epoch_record about;
    wire::digest root; ///< of its certificate
    std::set<std::string> savepoints;
    manifest content;

    void write(wire::writer& w) const { put_all(w, about, root, savepoints, content); }
    void read(wire::reader& r) { get_all(r, about, root, savepoints, content); }
};

/// All that a job has agreed on. It is one value of the store, and changes by compare-and-set.
///
/// Invariant  sequence, generation and epoch never fall. Only epoch + 1 can be open. Members and
///            owners are fixed for a generation, but for new inputs, which nobody owns.
struct head {
    static constexpr std::string_view schema_name = "checkpointer_head";
    using epoch_name = std::pair<std::uint64_t, std::uint64_t>; ///< generation and epoch

    std::uint64_t job_id = 0;   ///< random; tells a job from an earlier one of its name
    std::uint64_t sequence = 0; ///< 0: there is no head
    std::uint64_t generation = 0;
    std::string cause;
    std::vector<member_record> members; ///< in order of admission; none after a rollback
    std::vector<std::uint32_t> owners;  ///< of each key group; nobody only without members
    std::map<std::string, std::uint32_t> inputs;
    std::uint64_t timeout_ms = 0, delay_ms = 0;

    std::uint64_t epoch = 0;
    epoch_kind kind = epoch_kind::regular; ///< of that epoch, if this generation has committed it
    bool is_finished = false;
    std::vector<kept_checkpoint> checkpoints; ///< a restore takes the first
    epoch_name last_rollback;                 ///< the generation that it began; its target

    std::set<object_name> garbage;     ///< of dropped checkpoints, until they are erased
    std::vector<epoch_name> abandoned; ///< may have objects that nothing names; newest first
    std::vector<epoch_record> history;
    std::vector<std::string> waiting_for;

    gossip::duration timeout() const { return std::chrono::milliseconds(timeout_ms); }
    gossip::duration delay() const { return std::chrono::milliseconds(delay_ms); }
    const manifest& latest() const {
        static const manifest none;
        return checkpoints.empty() ? none : checkpoints.front().content;
    }
    std::uint32_t index_of(crdt::replica_id id) const {
        const auto at = std::ranges::find(members, id, &member_record::id);
        return at == members.end() ? nobody : static_cast<std::uint32_t>(at - members.begin());
    }
    bool has_committed() const {
        return !checkpoints.empty() && checkpoints.front().about.generation == generation;
    }
    bool has_new_input() const {
        return std::ranges::any_of(inputs, [](const auto& each) { return each.second == nobody; });
    }
    /// Whether the generation has committed its last epoch, and another must follow.
    bool awaits_rescale() const {
        return kind == epoch_kind::rescale || (kind == epoch_kind::end && has_new_input());
    }

    /// Whether cleanup spares this object, in later generations too.
    bool spares(const object_name& name) const {
        return name.epoch <= epoch && !garbage.contains(name) &&
               std::ranges::count(abandoned, epoch_name(name.generation, name.epoch)) == 0;
    }
    bool is_valid() const {
        const auto is_member = [&](std::uint32_t owner) { return owner < members.size(); };
        std::set<crdt::replica_id> ids;
        for (const member_record& each : members) ids.insert(each.id);
        for (const std::uint32_t owner : owners)
            if (members.empty() ? owner != nobody : !is_member(owner)) return false;
        for (const auto& each : inputs)
            if (each.second != nobody && !is_member(each.second)) return false;
        for (const kept_checkpoint& each : checkpoints) {
            const auto& groups = each.content.groups;
            if (groups.empty() || groups.size() != owners.size()) return false;
            if (groups.rbegin()->first >= owners.size()) return false;
            for (const auto& object : each.content.objects)
                if (!spares(object.first)) return false;
        }
        for (const epoch_name& each : abandoned)
            if (each.first >= generation) return false;
        return sequence != 0 && generation != 0 && !owners.empty() &&
               ids.size() == members.size() && kind <= epoch_kind::end &&
               (std::max)(timeout_ms, delay_ms) <= max_wait_ms;
    }
    void write(wire::writer& w) const {
        put_all(w, job_id, sequence, generation, cause, members, owners, inputs, timeout_ms,
                delay_ms);
        put_all(w, epoch, kind, is_finished, checkpoints, last_rollback);
        put_all(w, garbage, abandoned, history, waiting_for);
    }
    void read(wire::reader& r) {
        get_all(r, job_id, sequence, generation, cause, members, owners, inputs, timeout_ms,
                delay_ms);
        get_all(r, epoch, kind, is_finished, checkpoints, last_rollback);
        get_all(r, garbage, abandoned, history, waiting_for);
        if (r.ok() && !is_valid()) r.fail(wire::errc::bad_value);
    }
};

} // namespace joinery::stream::detail::checkpointing
