// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../engine_parts.hpp"
#include "comparison.hpp"
#include "roster_wait.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

namespace joinery::gossip::detail {

/// Decides caught_up() of a replica or an engine. replica::caught_up states the rule.
///
/// State      what each member has said of itself; the best witness whose state is here; a
///            comparison with a better one, if repair is off.
/// Cost       O(members) an interval, and nothing once it has caught up.
template <class = void> // so that only a program with an engine compiles it
class catch_up {
public:
    catch_up(engine_parts& core, std::size_t expected, bool blank, bool has_presence,
             bool is_replica)
        : expected_(expected), is_empty_replica_(blank && is_replica) {
        core.behind = 0;
        core.overheard.clear();
        if (awaited(core.peers) == 0) return;
        core.behind = blank ? standing::behind | standing::blank : standing::behind;
        if (has_presence) roster_wait_.begin();
    }

    bool is_done(const engine_parts& core) const {
        return core.behind == 0 && !roster_wait_.is_waiting();
    }
    /// To be called after each datagram and tick. `is_turn` once an interval.
    void attend(engine_parts& core, state_port& state, bool is_turn) {
        if (core.behind != 0) await_state(core, state, is_turn);
        if (core.behind == 0) roster_wait_.attend(core.peers.members, is_turn);
    }

private:
    /// What a member is worth as a witness.
    enum class rank : std::uint8_t { none, blank, restarted, caught_up };
    static constexpr unsigned settling = 10;       ///< intervals in which further members are met
    static constexpr unsigned seed_patience = 300; ///< intervals
    static constexpr unsigned max_vain_repairs = 3;

    void await_state(engine_parts& core, state_port& state, bool is_turn) {
        for (const auto& said : std::exchange(core.overheard, {})) {
            if (said.what == kind::digest)
                note(core, state, said.from, said.stand);
            else if (said.what == kind::state_chunk)
                had_ = (std::max)(had_, rank_of(said.stand.flags));
            else if (reply_message reply; said.what == kind::reply && comparison_ &&
                                          comparison_->partner() == said.from &&
                                          decode_body(said.body, core.peers.settings.limits, reply))
                comparison_->hear(state, reply);
        }
        if (is_turn) take_turn(core, state);
        if (had_ != rank::caught_up && !(is_turn && has_no_better_witness(core))) return;
        core.behind = 0;
        heard_ = {};
        comparison_.reset();
    }

    static rank rank_of(std::uint8_t flags) {
        if ((flags & standing::blank) != 0) return rank::blank;
        return (flags & standing::behind) != 0 ? rank::restarted : rank::caught_up;
    }
    /// How many others there should be.
    std::size_t awaited(const peer_table& peers) const {
        if (expected_ != 0) return expected_ - 1;
        std::set<std::string_view> seeds(peers.settings.seeds.begin(), peers.settings.seeds.end());
        // Under another spelling, its own address is known by the greeting that comes back.
        const bool hidden = seeds.erase(peers.settings.address) == 0 && !seeds.empty() &&
                            peers.stats.refused_own != 0;
        return seeds.size() - (hidden ? 1 : 0);
    }

    /// Equal roots say nothing of removals. Without repair, nothing better can be had.
    void note(engine_parts& core, const state_port& state, member_id from, const standing& theirs) {
        heard_[from] = theirs.flags;
        const member* witness = core.peers.find(from);
        if (witness == nullptr || theirs.root != state.root().lo) return;
        if (!core.peers.settings.repair ||
            (!core.receiver.hides_context(state) && theirs.context == state.context_digest(0).lo))
            had_ = (std::max)(had_, rank_of(theirs.flags));
    }

    void take_turn(engine_parts& core, state_port& state) {
        const std::size_t live = core.peers.members.live_count();
        steady_ = std::exchange(live_, live) < live ? 0 : steady_ + 1;
        heard_.erase_if([&](const auto& each) { return core.peers.find(each.first) == nullptr; });
        // Among new members nothing is missing, so digests only look for a better witness.
        if (had_ == rank::blank && best() == rank::blank)
            core.peers.schedule.send_digests_once(core.peers.now());
        else if (live != 0 && !core.receiver.is_receiving()) // digests would slow the transfer
            core.peers.report(incident::waiting);
        accept_shared_stamps(core);
        count_vain_repairs(core.peers);
        if (comparison_) {
            const auto made = comparison_->go_on(core, state);
            if (made == comparison<>::outcome::complete) had_ = (std::max)(had_, compared_);
            if (made != comparison<>::outcome::running || compared_ < best()) comparison_.reset();
            return;
        }
        compared_ = best();
        if (compared_ <= had_) return;
        ++turns_behind_;
        const member* witness = choose_witness(core.peers);
        if (witness == nullptr) return;
        if (!core.peers.settings.repair) {
            comparison_.emplace(core, state, *witness);
        } else {
            core.peers.schedule.on_witness(witness->number, core.peers.now());
            core.sweeps.begin_due(core.with(state), core.repair);
        }
    }
    /// One of the best at random. With one at rest, repair should soon end in equal states.
    const member* choose_witness(peer_table& peers) const {
        const member* chosen = nullptr;
        std::size_t offered = 0;
        for (const auto& [number, flags] : heard_) {
            const member& each = *peers.find(number);
            const bool rests =
                (flags & standing::quiet) != 0 && each.schema == peers.members.self.schema;
            if (rests && peers.settings.repair && turns_behind_ < settling) continue;
            if (rank_of(flags) == compared_ && peers.chance().below(++offered) == 0) chosen = &each;
        }
        return chosen;
    }
    /// Stamps in the future are the cluster's if every member has them and says that they are
    /// ahead of its own clock too. A single peer cannot force them on a replica that has a state.
    void accept_shared_stamps(engine_parts& core) const {
        const bool is_blank = (core.behind & standing::blank) != 0;
        if (heard_.size() < live_ || live_ < (is_blank && awaited(core.peers) == 1 ? 1U : 2U))
            return;
        std::uint64_t shared_ms = ~std::uint64_t{0};
        for (const auto& [number, flags] : heard_) {
            if ((flags & standing::ahead) == 0) return;
            shared_ms =
                (std::min)(shared_ms, core.peers.record_of(*core.peers.find(number)).held_ms);
        }
        core.merger.accept_until(shared_ms);
    }
    /// With a value that is too large to be sent, the states never become equal. Repairs that find
    /// that value again and again, and bring nothing here, show that nothing is missing. Only a
    /// sweep brings the removals too, so one is tried first.
    void count_vain_repairs(peer_table& peers) {
        bool found = false;
        for (const auto& [number, flags] : heard_) {
            const member& each = *peers.find(number);
            const bool awaits_sweep = peers.settings.repair && peers.stats.sweeps_given_up == 0;
            if (std::exchange(peers.record_of(each).lacks_oversized, false) && !awaits_sweep)
                found = found || rank_of(flags) == best();
        }
        const std::uint64_t repaired = peers.stats.entries_repaired;
        if (std::exchange(repaired_, repaired) != repaired || peers.blobs.is_receiving())
            vain_repairs_ = 0;
        else if (found && ++vain_repairs_ >= max_vain_repairs)
            had_ = (std::max)(had_, best());
    }
    rank best() const {
        rank found = rank::none;
        for (const auto& each : heard_) found = (std::max)(found, rank_of(each.second));
        return found;
    }
    /// Such a peer has found a state that this member may not reach. If that state is this one's,
    /// there is nothing to wait for, and a member that keeps writing would wait for ever.
    bool is_a_peer_receiving(const engine_parts& core) const {
        return std::any_of(heard_.begin(), heard_.end(), [&](const auto& each) {
            return (each.second & standing::receiving) != 0 && !core.sender.serves(each.first);
        });
    }
    bool has_no_better_witness(const engine_parts& core) const {
        if (had_ < best() || (live_ != 0 && had_ == rank::none)) return false;
        if (had_ == rank::blank && is_a_peer_receiving(core)) return false;
        const bool is_overdue = expected_ == 0 && live_ != 0 && steady_ >= seed_patience;
        // Such a peer may lack an acknowledged write, which this member's lost disk had.
        if (is_empty_replica_ && had_ == rank::restarted) return is_overdue;
        if (expected_ != 0 && heard_.size() + 1 >= expected_ && heard_.size() == live_) return true;
        if (steady_ < settling) return false;
        return had_ == rank::restarted || live_ >= awaited(core.peers) || is_overdue;
    }

    std::size_t expected_;
    bool is_empty_replica_;
    roster_wait roster_wait_;
    containers::tree_map<member_id, std::uint8_t> heard_; ///< the flags of its latest standing
    rank had_ = rank::none;
    std::optional<comparison<>> comparison_;
    rank compared_ = rank::none; ///< its partner, when it began
    std::uint64_t repaired_ = 0; ///< entries, at the last turn
    unsigned vain_repairs_ = 0;
    std::uint64_t turns_behind_ = 0; ///< in which a better witness was known
    std::size_t live_ = 0;
    std::uint64_t steady_ = 0; ///< intervals since a member was met
};

} // namespace joinery::gossip::detail
