// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "spares.hpp"
#include "views.hpp"

#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::shards::detail {

/// Runs commands on this member's copies, under an id and a stamp that are safe to use.
///
/// Invariant  a command that is declined has changed no space.
class executor {
public:
    executor(const site& its, detail::views& known, detail::spares& ids)
        : at_(its), views_(known), spares_(ids) {}

    /// An id of an earlier run is kept only if every other owner has reported.
    void take_id(shard_id shard, bool may_inherit = true) {
        copy& mine = at_.store[shard];
        const bool needs_id =
            !mine.has_own_writes() || !(mine.is_vouched || views_.has_heard_owners(shard));
        if (needs_id && !(may_inherit && spares_.inherit(shard))) {
            mine.id = new_id();
            mine.last = 0;
        }
        mine.is_vouched = true;
    }

    /// A space is created only if the command changes it. In a full shard the command is tried
    /// on a draft, which counts only if it has not grown.
    command_end run(const request& asked, copy& mine, space*& target, wire::writer& delta) {
        const bool is_full = mine.exceeds(at_.env.options.max_shard);
        if (is_full && target == nullptr) return {reason::shard_full};
        auto draft = is_full || target == nullptr ? at_.env.schema->bottom() : nullptr;
        if (is_full) draft->merge(*target->state);
        const crdt::replica_id former = mine.id;
        const auto other_id = [&] { return new_id(); };
        value& state = draft ? *draft : *target->state;
        const auto stamp = [&] { return stamp_for(state); };
        delta.clear();
        command_frame frame{state, mine.id, other_id, stamp, delta};
        command_end end = at_.env.schema->run(asked.code, asked.body, frame);
        if (mine.id != former) mine.last = 0;
        if (is_full && size_of(*draft) > size_of(*target->state)) return {reason::shard_full};
        at_.env.note_stamp(end.max_stamp);
        if (draft && delta.size() != 0) target = &mine.merge(asked.name, std::move(draft));
        return end;
    }

private:
    crdt::replica_id new_id() {
        ++at_.env.counters.new_ids;
        // Where a machine was copied with its memory, the time tells the two apart.
        const auto lived = static_cast<std::uint64_t>(at_.env.now.time_since_epoch().count());
        return {wire::mix(at_.env.chance.next(), lived) | 1U};
    }
    /// None if the others would refuse it: no copy could then catch up from this one.
    std::optional<crdt::stamp_t> stamp_for(const value& state) {
        const int own_vote = at_.env.layout.replicas == 1 ? 1 : 0; // else another owner can step in
        if (at_.peers.votes_for_clock_ahead() <= own_vote) return at_.env.next_stamp(state);
        if (at_.env.now >= clocks_asked_at_ + milliseconds(250)) { // theirs may have jumped too
            clocks_asked_at_ = at_.env.now;
            for (member who = 1; who < at_.peers.size(); ++who)
                if (at_.peers.is_reachable(who)) at_.peers.send(who, bare<kind::ping>{});
        }
        if (at_.env.now >= clock_reported_at_ + seconds(60)) {
            clock_reported_at_ = at_.env.now;
            at_.env.tell(gossip::event_kind::clock_too_far_ahead, at_.peers[self].name,
                         at_.env.date_ms());
        }
        return std::nullopt;
    }

    site at_;
    detail::views& views_;
    detail::spares& spares_;
    time_point clock_reported_at_{};
    time_point clocks_asked_at_{};
};

} // namespace joinery::shards::detail
