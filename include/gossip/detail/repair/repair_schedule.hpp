// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../config.hpp"
#include "../../statistics.hpp"
#include "../datagram/member.hpp"
#include "../datagram/message.hpp"
#include "pace.hpp"
#include "shortfall.hpp"
#include "sweep_queue.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::gossip::detail {

/// What the parts of an engine report to the repair_schedule.
enum class incident : std::uint8_t {
    item_lost,         ///< a pull was given up, an item was malformed, or a gap has lasted
    unsent_change,     ///< the state has a change that no item carries
    unsent_update,     ///< the same for each update, because dissemination is off
    interrupted,       ///< the process was paused, ran out of memory, or has another state
    waiting,           ///< this member waits to become ready, or to leave
    repaired,          ///< a repair has brought what no item in flight explains
    repaired_from_new, ///< a repair with a new peer has brought what may be in flight
    transfer_slow,
    transfer_ended,
};

/// Decides with whom an engine compares its state, and what follows from a difference.
///
/// State      the shortfall; the state transfer that is being received; the sweeps that are due;
///            how long a backlog has lasted. Its history of each peer lies in the peer's record.
/// Invariant  it sends nothing and reads no state. Other parts report to it and ask it.
/// Cost       O(log peers) a call.
class repair_schedule {
public:
    /// Only the schedule changes this.
    struct history {
        bool compared = false; ///< the peer was found equal, or repaired, at least once
        bool was_equal = false;
        bool has_sent_state = false; ///< or was asked for it
        shortfall::tally comparisons{};
        pace repairing{};
        time_point yields_until = (time_point::min)(); ///< no session during a backlog of pulls
        time_point questioned = (time_point::min)();   ///< when it last asked for differences
        std::uint64_t awaited_item = 0; ///< the peer waits to hear that this own item is here
        time_point awaited_since{};
    };
    /// Two states whose roots differ.
    struct difference {
        standing own, theirs;
        std::size_t own_entries = 0, their_entries = 0;
        bool is_reply = false; ///< the peer has seen the difference first
        bool same_types = true;
        bool same_index_key = true;
        bool can_transfer = true; ///< no transfer is being received
        bool is_held = false;     ///< see merger::holds
        bool has_session = false;
        member_id peer = nobody;
        bool has_dots = false; ///< the state has causal contexts

        bool is_at_rest() const { return (own.flags & theirs.flags & standing::quiet) != 0; }
    };
    enum class action : std::uint8_t { wait, end_sessions, repair, transfer };
    /// The items that members have advertised and that are missing here.
    struct backlog {
        member_id source = nobody; ///< that has most of them
        std::size_t items = 0;
        std::uint64_t writes = 0; ///< see merger::writes_of_items
        std::size_t own_entries = 0;
    };
    /// How far news has to travel, and how well it does.
    struct cluster {
        unsigned hops = 1;
        unsigned chance_losses = 1; ///< see loss_estimate::by_chance
    };

    static constexpr std::size_t least_backlog = 32; ///< items

    explicit repair_schedule(const config& settings)
        : sweeps(settings.interval),
          interval_(settings.interval),
          repairs_(settings.repair),
          has_membership_(settings.membership) {}

    sweep_queue sweeps;

    // What has happened

    /// A shortfall spreads as a rumour does: each member that a repair changes compares itself
    /// with several more.
    void on_incident(incident what, time_point now, cluster around) {
        if (what == incident::unsent_update) return shortfall_.note(2 + around.hops, 2);
        // On a full link, what a repair brings is mostly an item that is merely late.
        const bool may_be_late = what == incident::repaired && is_link_full(now);
        if (what == incident::repaired_from_new || may_be_late) return shortfall_.note(1, 1);
        if (what == incident::transfer_ended) {
            transfer_ = {};
            // Its cancellations usually follow at once, and a cut would repeat them.
            sweeps.pause_until(now + awaited_intervals * interval_);
        }
        shortfall_.note((2 + around.hops) * around.chance_losses, 1 + 2 * around.chance_losses);
        hurry(now);
    }
    /// See shortfall::begin_interval.
    bool on_interval(std::uint64_t items, std::uint64_t given_up, std::size_t gaps) {
        return shortfall_.begin_interval(items, given_up, gaps);
    }
    /// Once an interval; see overload::lag. Late items look lost, and comparisons would delay them
    /// further. So a lag passes between two rounds of digests, and two between two repairs.
    void on_lag(duration lag, time_point now) {
        lag_ = lag;
        skips_digests_ = now < last_digests_ + lag;
        if (!skips_digests_) last_digests_ = now;
    }
    void on_equal_roots(history& peer) {
        shortfall_.note_compared(peer.comparisons, true);
        peer.was_equal = peer.compared = true;
        peer.repairing = {};
    }
    /// The contexts are equal too.
    void on_equal_states(member_id peer, bool is_at_rest) {
        sweeps.forget(peer);
        if (is_at_rest) sweeps.on_equal_at_rest();
    }
    /// This replica is not ready, and would be with all that the peer has.
    void on_witness(member_id peer, time_point now) {
        sweeps.request_urgent(peer, now);
        lacks_much_ = true;
    }
    /// The peer asks again about an own item that is neither here nor being pulled.
    void on_awaited_item(member_id number, history& peer, std::uint64_t item, time_point now) {
        if (std::exchange(peer.awaited_item, item) != item) peer.awaited_since = now;
        if (now >= peer.awaited_since + awaited_intervals * interval_)
            sweeps.request_urgent(number, now);
    }
    /// Once an interval. A member is far behind if its backlog would take long at the present rate.
    /// Items that mostly add entries are no longer than the state, so they are not worth skipping.
    void on_backlog(const backlog& missing, const statistics& counts, time_point now) {
        if (std::exchange(deferred_, counts.deferred_bulk) != counts.deferred_bulk)
            queueing_until_ = now + eager_intervals * interval_;
        const std::uint64_t rate =
            counts.items_received - std::exchange(received_, counts.items_received);
        const bool lags = missing.items >= least_backlog && missing.items > lag_intervals * rate;
        lagging_ = lags ? lagging_ + 1 : 0;
        if (!sweeps.is_running()) lacks_much_ = false;
        if (lagging_ == 1) lag_start_ = missing;
        const std::size_t added =
            missing.own_entries - (std::min)(missing.own_entries, lag_start_.own_entries);
        if (lagging_ < lag_intervals || 2 * added >= missing.writes - lag_start_.writes) return;
        sweeps.request_urgent(missing.source, now);
        lacks_much_ = true;
    }
    static void on_question(history& peer, time_point now) { peer.questioned = now; }
    /// The next difference with this peer is repaired, even under writes.
    static void on_doubt(history& peer) { peer.compared = false; }
    /// At its present rate, the transfer soon brings `reach` entries.
    void on_transfer_progress(member_id source, std::uint64_t reach) {
        transfer_ = {source, reach};
    }
    /// Each transfer starts from the first piece, so a second failure leaves the rest to repair.
    void on_transfer_failed(time_point now) {
        const duration pause = transfer_pause * interval_;
        if (now < std::exchange(last_failure_, now) + pause) next_transfer_ = now + pause;
    }

    // What to do. `is_hot` says that the state has changed lately.

    /// Whether to compare with one random member in this interval, for a loss without a trace.
    bool wants_spot_check(bool is_hot) const { return is_hot && shortfall_.is_check_due(); }
    /// Makes wants_digests true for the next interval.
    void send_digests_once(time_point now) {
        eager_until_ = (std::max)(eager_until_, now + interval_ + interval_ / 2);
    }
    /// Whether to send digests in this interval. They find a difference sooner than pings do.
    bool wants_digests(time_point now, bool is_hot) const {
        return has_membership_ ? now < eager_until_ && !skips_digests_ : is_hot;
    }

    /// The caller has to do what this returns.
    action decide(history& peer, const difference& found, time_point now) {
        if (found.is_held) return action::wait;
        if (is_transfer_due(peer, found, now)) {
            peer.has_sent_state = true;
            return action::transfer;
        }
        if (repairs_ && (found.theirs.flags & ~found.own.flags & standing::leaving) != 0)
            sweeps.request_urgent(found.peer, now);
        // At rest both sides see the need, and one session is enough.
        if (found.is_reply && found.is_at_rest()) return action::wait;
        if (!peer.repairing.due(now) || !found.same_index_key) return action::wait;
        if (is_receiving(found.theirs) && found.their_entries < found.own_entries)
            return action::end_sessions;
        if (!is_repair_due(peer, found, now)) return action::wait;
        last_repair_ = now;
        shortfall_.note_compared(peer.comparisons, false);
        peer.compared = true;
        peer.repairing.started(now, interval_, found.own.root, found.theirs.root);
        if (found.is_at_rest()) hurry(now);
        // A session brings no cancellations but those of the dots that are held here (rule B6).
        if (repairs_ && found.has_dots) sweeps.request_routine(found.peer, now);
        return action::repair;
    }
    /// Whether the running sweep replaces the history, and the sessions with all peers.
    bool is_catching_up() const { return lacks_much_ && sweeps.is_running(); }
    /// Whether to withdraw the pulls in flight.
    bool skips_backlog() const { return is_catching_up() && lagging_ >= lag_intervals; }
    /// Whether to leave the entries that a session has found to a later sweep with that peer. They
    /// would otherwise take the link for what is on its way already.
    bool leaves_to_sweep(member_id peer, std::size_t pulls, time_point now) {
        const bool is_congested = pulls >= least_backlog || is_link_full(now);
        if (!is_congested && !is_catching_up()) return false;
        return sweeps.request_routine(peer, now) || is_catching_up();
    }

    /// Under writes, roots always differ, so a digest can only begin a session. Where none may
    /// begin, digests would fill a thin link, and so keep the repair from ending.
    bool is_digest_useless(const history& peer, bool has_session, time_point now) const {
        if (!has_membership_ || !repairs_ || !shortfall_.items_arrive()) return false;
        return has_session || is_pausing(peer, now);
    }
    /// The peer's session with this side finds what one of this side's would find.
    bool is_questioned_by(const history& peer, time_point now) const {
        return now < peer.questioned + interval_;
    }
    /// A transfer stands in for repair with its source, and with the members within its reach.
    bool transfer_covers(member_id peer, std::size_t their_entries) const {
        return peer == transfer_.source || their_entries <= transfer_.reach;
    }
    /// Whether items in flight may bring what a repair does.
    bool gossip_works() const { return shortfall_.gossip_works(); }
    /// Whether own payload has had to wait lately, while items kept arriving.
    bool is_link_full(time_point now) const { return now < queueing_until_ && gossip_works(); }
    bool is_new(const history& peer, duration known_for) const {
        return !peer.was_equal && known_for < new_intervals * interval_;
    }

private:
    // In intervals
    static constexpr int eager_intervals = 8, new_intervals = 32, awaited_intervals = 3;
    static constexpr int busy_pause = 7;        ///< between sessions while states change
    static constexpr int versions_pause = 4096; ///< between comparisons that cannot succeed
    static constexpr int transfer_pause = 300;
    static constexpr std::uint64_t lag_intervals = 5;

    static bool is_receiving(const standing& of) { return (of.flags & standing::receiving) != 0; }

    void hurry(time_point now) { eager_until_ = now + eager_intervals * interval_; }

    bool is_pausing(const history& peer, time_point now) const {
        return now < peer.repairing.next + busy_pause * interval_;
    }
    bool is_transfer_due(const history& peer, const difference& found, time_point now) const {
        if (!repairs_ || !found.can_transfer || !found.same_types) return false;
        if (peer.has_sent_state || now < next_transfer_ || is_receiving(found.theirs)) return false;
        return found.their_entries > 2 * found.own_entries;
    }
    bool is_repair_due(history& peer, const difference& found, time_point now) const {
        if (!repairs_ || found.has_session || is_questioned_by(peer, now)) return false;
        if (is_catching_up() || now < last_repair_ + 2 * lag_) return false;
        // Programs of two versions may differ for ever.
        if (!found.same_types && peer.repairing.vain_for(found.own.root, found.theirs.root) &&
            now < peer.repairing.next + versions_pause * interval_)
            return false;
        return found.is_at_rest() || is_due_while_busy(peer, found, now);
    }
    /// Updates in flight explain a difference, unless the peer is new or something is missing.
    bool is_due_while_busy(history& peer, const difference& found, time_point now) const {
        if (peer.compared && !shortfall_.needs_repair(peer.comparisons)) return false;
        if (is_pausing(peer, now)) return false;
        const duration pause = busy_pause * interval_;
        // A backlog of pulls may bring it all, but a member cannot keep repair away with one.
        if (((found.own.flags | found.theirs.flags) & standing::backlog) == 0) return true;
        if (now >= peer.yields_until + 8 * pause) peer.yields_until = now + pause;
        return now >= peer.yields_until;
    }

    duration interval_;
    bool repairs_;
    bool has_membership_;
    shortfall shortfall_;
    time_point eager_until_ = (time_point::min)();
    duration lag_{0};
    time_point last_digests_ = (time_point::min)(), last_repair_ = (time_point::min)();
    bool skips_digests_ = false; ///< in this interval
    struct {
        member_id source = nobody;
        std::uint64_t reach = 0;
    } transfer_;
    time_point last_failure_ = (time_point::min)(); ///< of a transfer
    time_point next_transfer_ = (time_point::min)();
    std::uint64_t received_ = 0, deferred_ = 0;       ///< two of the counts, at the last interval
    time_point queueing_until_ = (time_point::min)(); ///< own payload has had to wait lately
    std::uint64_t lagging_ = 0;                       ///< intervals in a row with a long backlog
    backlog lag_start_;                               ///< in the first of them
    bool lacks_much_ = false;                         ///< this member is not ready, or far behind
};

} // namespace joinery::gossip::detail
