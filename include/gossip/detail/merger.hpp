// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/search_tree.hpp"
#include "../../crdt/hybrid_clock.hpp"
#include "dissemination/dissemination.hpp"
#include "peer_table.hpp"
#include "state/state_port.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::gossip::detail {

class merger;

/// How a delta has come.
enum class delta_of : std::uint8_t {
    item,
    overtaking_item, ///< it may wait for an earlier one
    answer,
    piece
};

/// What the parts of an engine work with during one call.
struct turn {
    peer_table& peers;
    detail::dissemination& dissemination;
    detail::merger& merger;
    state_port& state;
};

/// Joins what the network brings into the state, and tells what that has shown.
///
/// State      the wall time told last; the greatest stamps; when the state changed last.
/// Invariant  with a wall time, nothing stamped further ahead than max_ahead_ms is joined,
///            unless that time is in 1970 or accept_until says so.
/// Cost       that of the join.
class merger {
public:
    using taken = state_port::taken;
    using outcome = taken::outcome;

    std::uint64_t wall_ms() const { return wall_ms_; }
    /// For the middle of an update. An observe_wall must follow.
    void set_wall(std::uint64_t ms) { wall_ms_ = ms; }
    void observe_wall(turn with, std::uint64_t ms) {
        wall_ms_ = ms;
        with.dissemination.pulls.wall_reached(accepted_ms(with.peers));
        const bool is_ahead = has_stamps_ahead(with.peers);
        if (!std::exchange(was_ahead_, is_ahead) && is_ahead)
            with.peers.tell(event_kind::clock_too_far_ahead, highest_ >> 16U);
        if (deferred_.empty()) return;
        deferred_.erase_if([&](const auto& each) {
            return each.second < ms || with.peers.find(each.first) == nullptr;
        });
        if (deferred_.empty()) with.state.forget_deferred();
    }
    /// The state has this stamp.
    void note_stamp(const peer_table& peers, crdt::stamp_t stamp) {
        highest_ = (std::max)(highest_, stamp);
        pass(peers, stamp);
    }
    void forget_state() { highest_ = 0; }
    bool has_stamps_ahead(const peer_table& peers) const {
        return highest_ >> 16U > latest_ms(peers);
    }
    /// While next_stamp does not pass all known stamps: a write that loses to a greater one than
    /// this has lost to a wrong clock.
    std::optional<crdt::stamp_t> doubted_after(const peer_table& peers) const {
        const std::uint64_t latest = latest_ms(peers);
        if (latest >= ~crdt::stamp_t{0} >> 16U) return std::nullopt;
        const crdt::stamp_t passed = (std::min)(greatest_, latest << 16U | 0xffffU);
        if (highest_ <= passed && deferred_.empty()) return std::nullopt;
        return (std::max)(passed, wall_ms_ << 16U);
    }
    /// Stamps up to then are joined although they are ahead.
    void accept_until(std::uint64_t ms) { accepted_ms_ = (std::max)(accepted_ms_, ms); }
    crdt::stamp_t next_stamp(const peer_table& peers, std::uint64_t wall_ms) {
        crdt::hybrid_clock clock;
        if (highest_ != ~crdt::stamp_t{0}) pass(peers, highest_); // it may have become due
        if (greatest_ == ~crdt::stamp_t{0} || !clock.observe(greatest_, latest_ms(peers), 0))
            greatest_ = 0; // it came before the wall time was known
        pass(peers, clock.tick(wall_ms));
        return clock.last();
    }
    void changed(turn with) {
        last_change_ = with.peers.now();
        with.dissemination.stir(with.peers);
    }

    taken take(turn with, member& from, bytes_view delta, delta_of way) {
        const auto& settings = with.peers.settings;
        const bool repairs = way == delta_of::answer;
        taken made = with.state.take(
            delta,
            {accepted_ms(with.peers), repairs, settings.report_merges,
             has_stamps_ahead(with.peers) ? latest_ms(with.peers) : 0,
             way == delta_of::overtaking_item,
             with.peers.reuse.id_to_check(with.peers.self, repairs || way == delta_of::piece)});
        note(with, from, made);
        if (made.what == outcome::malformed) return made;
        if (made.what == outcome::joined || made.grew)
            ++(made.grew ? with.peers.stats.merges_grew : with.peers.stats.merges_redundant);
        if (way == delta_of::item || way == delta_of::overtaking_item)
            writes_of_items_ += std::max<std::uint64_t>(made.changed, 1);
        note_stamp(with.peers, made.stamp);
        if (made.grew) changed(with);
        if (made.grew && settings.report_merges)
            with.peers.tell(event_kind::merged, from).delta = std::move(made.delta);
        if (made.what == outcome::ahead && lacks_date(made.needed_ms)) {
            others_have_date_ = true;
            with.peers.tell(event_kind::clock_not_set, from, made.needed_ms);
            return take(with, from, delta, way);
        }
        if (made.what == outcome::ahead) {
            with.peers.refuse(receipt::status::clock_too_far_ahead);
            with.peers.tell(event_kind::clock_too_far_ahead, from, made.needed_ms);
            peer_record& its = with.peers.record_of(from);
            repair_schedule::on_doubt(its.history);
            its.held_ms = made.needed_ms;
            its.held_until = with.peers.now() + clock_patience * settings.interval;
            if (made.deferred_ms != 0)
                deferred_[from.number] = (std::max)(deferred_[from.number], made.deferred_ms);
        }
        return made;
    }
    /// How many entries the received items have written so far, at least one each.
    std::uint64_t writes_of_items() const { return writes_of_items_; }
    void absorb(turn with, member& from, bytes_view context) {
        const taken made = with.state.absorb(context);
        note(with, from, made);
        if (made.what == outcome::malformed) return;
        ++with.peers.stats.context_pieces_joined;
        if (made.grew) changed(with);
    }

    /// Whether nothing under way explains a difference; pulls that bring nothing do not.
    bool is_quiet(const peer_table& peers, const detail::dissemination& dissemination) const {
        const duration still = peers.now() - last_change_;
        const duration spreads = 4 * peers.detector().trips.patience();
        return still >= (std::max)(spreads, peers.settings.interval *
                                                (dissemination.pulls.promised() != 0 ? 4 : 1)) &&
               !peers.blobs.is_receiving();
    }
    /// Whether a repair with the member has to wait: for the wall to catch up, or for a state
    /// transfer that is bringing what the member has.
    bool holds(turn with, const member& other) const {
        const peer_record& its = with.peers.record_of(other);
        if (with.peers.schedule.transfer_covers(other.number, its.size()) &&
            with.state.size() < its.size())
            return true;
        return with.peers.now() < its.held_until && its.held_ms > accepted_ms(with.peers);
    }
    /// Stamps later than this are refused.
    std::uint64_t latest_ms(const peer_table& peers) const {
        const std::uint64_t ahead = peers.settings.max_ahead_ms;
        if (wall_ms_ == 0 || wall_ms_ > ~ahead) return ~std::uint64_t{0};
        return others_have_date_ && wall_ms_ < year_ms ? last_date_ms : wall_ms_ + ahead;
    }

private:
    static constexpr std::uint64_t year_ms = 31'557'600'000;
    static constexpr std::uint64_t first_date_ms = (2020 - 1970) * year_ms;
    static constexpr std::uint64_t last_date_ms = (2100 - 1970) * year_ms;
    static constexpr int clock_patience = 64; ///< intervals without repair after a refusal

    std::uint64_t accepted_ms(const peer_table& peers) const {
        return (std::max)(latest_ms(peers), accepted_ms_);
    }
    void pass(const peer_table& peers, crdt::stamp_t stamp) {
        if (stamp >> 16U <= latest_ms(peers)) greatest_ = (std::max)(greatest_, stamp);
    }
    /// A device without a battery counts from 1970 until it learns the date.
    bool lacks_date(std::uint64_t stamp_ms) const {
        return wall_ms_ < year_ms && stamp_ms >= first_date_ms && stamp_ms <= last_date_ms;
    }
    static void note(turn with, const member& from, const taken& made) {
        if (made.what == outcome::malformed) with.peers.refuse(receipt::status::malformed);
        with.peers.stats.skipped_fields += made.skipped;
        if (made.conflicts != 0) with.peers.tell(event_kind::conflict, from, made.conflicts);
        if (const auto stamp = made.plain.lost_to_earlier())
            with.peers.tell(event_kind::stamp_not_hybrid, from, stamp);
        if (made.has_own_writes) with.peers.reuse.note_lost_writes();
        if (made.missed != 0) with.peers.tell(event_kind::history_gap, from, made.missed);
        for (const std::string& field : made.newer)
            with.peers.tell(event_kind::newer_values, from).names = {field};
    }

    std::uint64_t writes_of_items_ = 0;
    std::uint64_t wall_ms_ = 0;
    std::uint64_t accepted_ms_ = 0;
    crdt::stamp_t greatest_ = 0; ///< that next_stamp passes
    crdt::stamp_t highest_ = 0;  ///< of the state, however far ahead
    /// Who has sent writes that are not due yet, and the milliseconds of the latest.
    containers::tree_map<member_id, std::uint64_t> deferred_;
    bool was_ahead_ = false;
    bool others_have_date_ = false;
    time_point last_change_ = time_point{} - std::chrono::hours(1);
};

} // namespace joinery::gossip::detail
