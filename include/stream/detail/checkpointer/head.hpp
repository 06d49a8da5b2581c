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

/// The features that a head can name. A worker needs the option of the same name.
inline constexpr const char* journals_feature = "has_journals";
inline constexpr const char* ties_feature = "tied_inputs";

using group_set = std::set<std::uint32_t>;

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

/// What a restore has to know beyond a checkpoint's content. The notes fill 16 bytes in which
/// heads of 0.5 have an unused hash. Such a hash lacks the tag.
class checkpoint_notes {
public:
    checkpoint_notes() = default;
    checkpoint_notes(epoch_kind kind, std::optional<std::int64_t> last_watermark) {
        bits_.lo = tag | static_cast<std::uint64_t>(kind) | (last_watermark ? has_watermark : 0);
        bits_.hi = static_cast<std::uint64_t>(last_watermark.value_or(0));
    }

    /// The kind with which the epoch began.
    epoch_kind kind() const { return static_cast<epoch_kind>(flags() & kind_mask); }
    std::optional<std::int64_t> last_watermark() const {
        if ((flags() & has_watermark) == 0) return std::nullopt;
        return static_cast<std::int64_t>(bits_.hi);
    }

    void write(wire::writer& w) const { put_all(w, bits_); }
    void read(wire::reader& r) { get_all(r, bits_); }

private:
    static constexpr std::uint64_t tag = 0x6e6f'7465'7330'3600;
    static constexpr std::uint64_t kind_mask = 3, has_watermark = 4, flag_mask = 0xff;

    std::uint64_t flags() const { return (bits_.lo & ~flag_mask) == tag ? bits_.lo : 0; }

    wire::digest bits_{};
};

struct kept_checkpoint {
    epoch_record about;
    checkpoint_notes notes;
    std::set<std::string> savepoints;
    manifest content;

    void write(wire::writer& w) const { put_all(w, about, notes, savepoints, content); }
    void read(wire::reader& r) { get_all(r, about, notes, savepoints, content); }
};

/// All that a job has agreed on. It is one value of the store, and changes by compare-and-set.
///
/// Invariant  sequence, generation and epoch never fall. Only epoch + 1 can be open. Members and
///            owners are fixed for a generation, but for new inputs, which nobody owns, and
///            forgotten ones.
struct head {
    static constexpr std::string_view schema_name = "checkpointer_head";
    using epoch_name = std::pair<std::uint64_t, std::uint64_t>; ///< generation and epoch

    std::uint64_t job_id = 0;   ///< random; tells a job from an earlier one of its name
    std::uint64_t sequence = 0; ///< 0: there is no head
    std::uint64_t generation = 0;
    std::string cause;
    std::vector<member_record> members; ///< the leader is first; none after a rollback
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

    // A head with features is stored as a featured_head.
    std::set<std::string> features = {};
    std::map<std::string, std::uint32_t> ties = {}; ///< the key groups of inputs

    bool has_journals() const { return features.contains(journals_feature); }
    bool has_ties() const { return features.contains(ties_feature); }
    gossip::duration timeout() const { return std::chrono::milliseconds(timeout_ms); }
    gossip::duration delay() const { return std::chrono::milliseconds(delay_ms); }
    const manifest& latest() const {
        static const manifest none;
        return checkpoints.empty() ? none : checkpoints.front().content;
    }
    checkpoint_notes notes() const {
        return checkpoints.empty() ? checkpoint_notes() : checkpoints.front().notes;
    }
    std::optional<std::int64_t> last_watermark() const {
        return latest().watermark ? latest().watermark : notes().last_watermark();
    }
    /// Tells this generation from any other of its number, since each run has a random id.
    std::uint64_t token() const {
        std::uint64_t hash = wire::mix(job_id, generation);
        for (const member_record& each : members) hash = wire::mix(hash, each.id.value);
        return hash;
    }
    /// Whether this is one of the recent commits.
    bool has_in_history(const epoch_name& commit) const {
        return std::ranges::any_of(history, [&](const epoch_record& each) {
            return epoch_name(each.generation, each.epoch) == commit;
        });
    }
    bool is_member(crdt::replica_id id) const { return index_of(id) != nobody; }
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
        const auto exists = [&](std::uint32_t owner) { return owner < members.size(); };
        std::set<crdt::replica_id> ids;
        for (const member_record& each : members) ids.insert(each.id);
        for (const std::uint32_t owner : owners)
            if (members.empty() ? owner != nobody : !exists(owner)) return false;
        for (const auto& each : inputs)
            if (each.second != nobody && !exists(each.second)) return false;
        for (const auto& [name, group] : ties) {
            const auto input = inputs.find(name);
            const bool is_read = input != inputs.end() && input->second != nobody;
            if (group >= owners.size() || (is_read && input->second != owners[group])) return false;
        }
        for (const kept_checkpoint& each : checkpoints) {
            if (!each.content.is_valid()) return false;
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
        read_fields(r);
        if (r.ok() && !is_valid()) r.fail(wire::errc::bad_value);
    }
    void read_fields(wire::reader& r) {
        get_all(r, job_id, sequence, generation, cause, members, owners, inputs, timeout_ms,
                delay_ms);
        get_all(r, epoch, kind, is_finished, checkpoints, last_rollback);
        get_all(r, garbage, abandoned, history, waiting_for);
    }
};

/// The frame of a head with features. Its type tells it from a head without any, as those of
/// 0.5 are. `Head` is a reference for writing.
template <class Head = head>
struct featured_head {
    static constexpr std::string_view schema_name = "checkpointer_featured_head";

    Head content;

    /// The first that this release lacks; empty if there is none. Then nothing else was read.
    std::string unknown_feature() const {
        for (const std::string& each : content.features)
            if (each != journals_feature && each != ties_feature) return '\'' + each + '\'';
        return {};
    }
    void write(wire::writer& w) const {
        put_all(w, content.features, content);
        if (content.has_journals())
            for (const kept_checkpoint& each : content.checkpoints) each.content.write_journals(w);
        if (content.has_ties()) put_all(w, content.ties);
    }
    void read(wire::reader& r) {
        get_all(r, content.features);
        if (!unknown_feature().empty()) return static_cast<void>(r.raw(r.left()));
        content.read_fields(r);
        if (content.has_journals())
            for (kept_checkpoint& each : content.checkpoints) each.content.read_journals(r);
        if (content.has_ties()) get_all(r, content.ties);
        if (r.ok() && (content.features.empty() || !content.is_valid()))
            r.fail(wire::errc::bad_value);
    }
};

} // namespace joinery::stream::detail::checkpointing
