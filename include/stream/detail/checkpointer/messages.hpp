// SPDX-License-Identifier: Apache-2.0
#pragma once

// What workers send each other. A notice or a report replaces the one before it.

#include "head.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace joinery::stream::detail::checkpointing {

/// From the leader to each member: the last commit, and whether the next epoch has begun.
struct notice {
    std::uint64_t generation = 0, epoch = 0;
    epoch_kind kind = epoch_kind::regular;
    std::optional<std::int64_t> watermark;
    byte_string summary;
    std::optional<epoch_kind> next;

    /// The number of the generation's last epoch; 0 if that has not begun.
    std::uint64_t last_epoch() const {
        if (kind != epoch_kind::regular) return epoch;
        return next.value_or(epoch_kind::regular) == epoch_kind::regular ? 0 : epoch + 1;
    }
    static notice of(const head& current, std::optional<epoch_kind> begun = std::nullopt) {
        return {current.generation,       current.epoch, current.kind, current.latest().watermark,
                current.latest().summary, begun};
    }
    void write(wire::writer& w) const {
        put_all(w, generation, epoch, kind, watermark, summary, next);
    }
    void read(wire::reader& r) {
        get_all(r, generation, epoch, kind, watermark, summary, next);
        if (kind > epoch_kind::end || next > epoch_kind::end) r.fail(wire::errc::bad_value);
    }
};

/// From each member to the leader.
struct report {
    std::uint64_t generation = 0;
    std::uint64_t epoch = 0; ///< of the share, which is stored; 0 before the first
    manifest share;
    std::uint64_t wanted = 0; ///< this epoch should not wait for the interval
    bool has_restored = false, has_confirmed_last = false, is_stopping = false;

    void write(wire::writer& w) const {
        put_all(w, generation, epoch, share, wanted, has_restored, has_confirmed_last, is_stopping);
    }
    void read(wire::reader& r) {
        get_all(r, generation, epoch, share, wanted, has_restored, has_confirmed_last, is_stopping);
    }
};

/// The capability bits of each question and reply. A worker of 0.9 omits parts of its calls and
/// messages for a peer that lacks one.
inline constexpr std::uint64_t all_capabilities = 0b1111;

struct message_extension {
    std::uint64_t token = 0; ///< of the sender's generation
    bool has_damage = false; ///< the sender has key groups to repair
    std::set<std::string> inputs_to_forget = {};

    void write(wire::writer& w) const { put_all(w, token, has_damage, inputs_to_forget); }
    void read(wire::reader& r) { get_all(r, token, has_damage, inputs_to_forget); }
};

/// Before a last epoch the members check that their objects exist.
struct check_state {
    std::uint64_t check = 0; ///< the latest that a notice asks for, or that a member has completed
    std::uint64_t repair_steps = 0; ///< rises while the sender's repair makes progress

    void write(wire::writer& w) const { put_all(w, check, repair_steps); }
    void read(wire::reader& r) { get_all(r, check, repair_steps); }
};

/// A message travels on a channel, so it arrives unless a later one replaces it.
struct message {
    std::variant<notice, report> body;
    message_extension extension = {};
    check_state checks = {};

    std::uint64_t generation() const {
        return std::visit([](const auto& each) { return each.generation; }, body);
    }
    void write(wire::writer& w) const {
        put_all(w, body, extension);
        if (const auto* content = std::get_if<report>(&body)) content->share.write_journals(w);
        put_all(w, checks);
    }
    void read(wire::reader& r) {
        get_all(r, body, extension);
        auto* content = std::get_if<report>(&body);
        if (content != nullptr) content->share.read_journals(r);
        get_all(r, checks);
        if (content != nullptr && r.ok() && !content->share.is_valid())
            r.fail(wire::errc::bad_value);
    }
};

/// The head that a worker has read last. It shows which store the worker uses.
struct store_view {
    std::uint64_t sequence = 0, hash = 0;
    std::uint64_t age_ms = 0;     ///< since that read began
    bool has_seen_change = false; ///< the head was written after the worker's start
    bool has_lost_commit = false; ///< the head lacks a commit that the worker knows of

    void write(wire::writer& w) const {
        put_all(w, sequence, hash, age_ms, has_seen_change, has_lost_commit);
    }
    void read(wire::reader& r) {
        get_all(r, sequence, hash, age_ms, has_seen_change, has_lost_commit);
    }
};

/// What a worker says of itself in a roll call.
struct worker_state {
    std::uint64_t capabilities = all_capabilities;
    store_view store = {};
    std::uint32_t summary_fields = 0;
    std::uint64_t restore_ms = 0;    ///< how long its restore took, or has taken so far
    bool is_loading = false;         ///< its processor has polled a restore and not confirmed it
    bool is_stopping = false;        ///< it is ready only while it defers that stop
    bool awaits_lost_object = false; ///< so its restore may never end

    void write(wire::writer& w) const {
        put_all(w, capabilities, store, summary_fields, restore_ms, is_loading, is_stopping,
                awaits_lost_object);
    }
    void read(wire::reader& r) {
        get_all(r, capabilities, store, summary_fields, restore_ms, is_loading, is_stopping,
                awaits_lost_object);
    }
};

using warm_up_progress = std::map<crdt::replica_id, std::uint32_t>; ///< in percent

/// Who will be in the next generation, so that they can warm up.
struct rescale_plan {
    static constexpr std::uint32_t warm = 100; ///< percent

    std::uint64_t number = 0;             ///< rises within a generation
    std::set<std::uint32_t> leavers = {}; ///< indexes of members
    std::set<crdt::replica_id> joiners = {};
    warm_up_progress cold = {}; ///< some of those that the leader waits for

    std::uint64_t name_in(const head& current) const { return wire::mix(current.token(), number); }
    /// In the order in which groups are assigned to them.
    std::vector<crdt::replica_id> members_after(const head& current) const {
        std::vector<crdt::replica_id> ids;
        for (std::uint32_t index = 0; index < current.members.size(); ++index)
            if (!leavers.contains(index)) ids.push_back(current.members[index].id);
        ids.insert(ids.end(), joiners.begin(), joiners.end());
        return ids;
    }
    void write(wire::writer& w) const { put_all(w, number, leavers, joiners, cold); }
    void read(wire::reader& r) { get_all(r, number, leavers, joiners, cold); }
};

/// One datagram, which may be lost.
struct call {
    enum class kind : std::uint8_t {
        question,
        ready,
        not_ready,
        new_head,
        other_store,
        plan,
        progress,
        lost_object
    };

    /// A question with this number belongs to no roll call, and is no reason to stay. A worker of
    /// 0.9 asks it before its first message, to learn the capabilities.
    static constexpr std::uint64_t greeting = 0;

    kind what = kind::question;
    /// That of the roll call, or the head's sequence. A plan has the generation's token here, and
    /// progress the plan's name.
    std::uint64_t number = 0;
    /// A question has the caller's capabilities here, a reply the ms on standby, a plan the
    /// sequence of its head, and progress the percent.
    std::uint64_t value = 0;
    worker_state state = {}; ///< of a reply
    rescale_plan plan = {};
    object_name object = {};

    bool is_reply() const { return what == kind::ready || what == kind::not_ready; }
    void write(wire::writer& w) const {
        put_all(w, what, number, value);
        if (what == kind::plan) put_all(w, plan);
        if (what == kind::lost_object) put_all(w, object);
        if (is_reply()) put_all(w, state);
    }
    void read(wire::reader& r) {
        get_all(r, what, number, value);
        if (what == kind::plan) get_all(r, plan);
        if (what == kind::lost_object) get_all(r, object);
        if (is_reply()) get_all(r, state);
    }
};

} // namespace joinery::stream::detail::checkpointing
