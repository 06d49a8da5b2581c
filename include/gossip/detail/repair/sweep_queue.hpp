// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/function_ref.hpp"
#include "../../../containers/search_tree.hpp"
#include "../../peer.hpp"
#include "../datagram/member.hpp"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::gossip::detail {

/// What a sweep has brought of its cut, from worst to best.
enum class sweep_outcome : std::uint8_t {
    failed,
    known_fields, ///< all that this version of the program can read
    complete
};

/// The part of the repair_schedule that says with whom to sweep next.
///
/// An *urgent* sweep ends somebody's wait. Its request has to be repeated while the wait lasts. A
/// *routine* one follows a repair, and is dropped if the two states are soon found equal.
///
/// State      the requests and the backoff of each peer; the sweep that is running.
/// Invariant  one sweep runs at a time and has a deadline, and the oldest request is next. So no
///            member can keep the others from their turn.
/// Cost       O(peers with a request or a backoff) to choose; otherwise the logarithm of that.
class sweep_queue {
public:
    explicit sweep_queue(duration interval) : interval_(interval) {}

    void request_urgent(member_id peer, time_point now) {
        entry& wanted = peers_[peer];
        if (wanted.urgent_until <= now) wanted.urgent_since = now;
        wanted.urgent_until = now + urgent_lifetime * interval_;
    }
    /// Returns whether that sweep will be due soon.
    bool request_routine(member_id peer, time_point now) {
        entry& wanted = peers_[peer];
        add_routine(wanted, now);
        return (std::max)({wanted.routine_at, wanted.not_before, next_routine_}) <=
               now + longest_rest * interval_;
    }
    /// The peer's state equals this one, or the peer is gone.
    void forget(member_id peer) {
        const auto found = peers_.find(peer);
        if (found == peers_.end()) return;
        drop_routine(found->second);
        peers_.erase(found);
    }
    /// At rest, repair sessions end in equal states by themselves.
    void on_equal_at_rest() {
        if (routines_ == 0) return;
        for (auto& [peer, wanted] : peers_) drop_routine(wanted);
    }

    void pause_until(time_point end) { paused_until_ = end; }

    /// Returns `nobody` if no sweep is due.
    member_id next(time_point now, containers::function_ref<bool(member_id)> can_serve) {
        if (now < paused_until_) return nobody;
        member_id chosen = nobody;
        std::pair oldest(never, never);
        peers_.erase_if([&](auto& each) {
            auto& [peer, wanted] = each;
            time_point due = (std::max)(wanted.routine_at, next_routine_);
            if (wanted.urgent_until > now) due = (std::min)(due, wanted.urgent_since);
            due = (std::max)(due, wanted.not_before);
            const std::pair rank(due, wanted.routine_at); // routine ones become due together
            if (due > now || rank >= oldest)
                return due == never && wanted.failures == 0 && wanted.not_before <= now;
            if (!can_serve(peer)) {
                drop_routine(wanted);
                return false;
            }
            chosen = peer;
            oldest = rank;
            return false;
        });
        return chosen;
    }

    bool is_running() const { return running_ != nobody; }
    void on_begin(member_id peer, time_point now) {
        assert(!is_running());
        running_ = peer;
        if (const auto found = peers_.find(peer); found != peers_.end())
            drop_routine(found->second);
        began_ = now;
    }
    bool is_overdue(time_point now) const { return is_running() && now - began_ > time_limit_; }
    /// `overhead` counts the bytes that do not depend on how many entries differed.
    void on_end(sweep_outcome outcome, std::size_t overhead, time_point now) noexcept {
        const duration took = now - began_;
        const bool has_failed = outcome == sweep_outcome::failed;
        // The limit doubles until it suffices for the link.
        if (!has_failed || is_overdue(now))
            time_limit_ = std::clamp(2 * took, least_limit * interval_, longest_limit * interval_);
        // A slow sweep shows that the link has little to spare.
        const duration rest =
            std::clamp(4 * took, routine_delay * interval_, longest_rest * interval_);
        const auto paid_off =
            static_cast<int>((std::min)(overhead, max_overhead) / overhead_an_interval);
        next_routine_ = now + (std::max)(rest, paid_off * interval_);
        const auto found = peers_.find(std::exchange(running_, nobody));
        if (found == peers_.end()) return;
        entry& ended = found->second;
        ended.failures = has_failed ? (std::min)(ended.failures + 1, max_failures) : 0;
        ended.not_before = now + interval_ * (1 << ended.failures);
        ended.urgent_until = (time_point::min)();
        if (has_failed && ended.failures <= routine_retries) add_routine(ended, now);
    }

private:
    static constexpr time_point never = (time_point::max)();
    static constexpr int urgent_lifetime = 2, routine_delay = 10, longest_rest = 50; // intervals
    static constexpr int least_limit = 150, longest_limit = 3000;                    // intervals
    static constexpr std::size_t overhead_an_interval = 2048, max_overhead = std::size_t{2} << 20U;
    static constexpr unsigned max_routines = 3, routine_retries = 2, max_failures = 7;

    struct entry {
        time_point urgent_since, urgent_until = (time_point::min)();
        time_point routine_at = never;
        time_point not_before = (time_point::min)();
        unsigned failures = 0; ///< in a row
    };

    void add_routine(entry& wanted, time_point now) {
        if (wanted.routine_at != never || routines_ == max_routines) return;
        wanted.routine_at = now + routine_delay * interval_;
        ++routines_;
    }
    void drop_routine(entry& wanted) {
        if (std::exchange(wanted.routine_at, never) != never) --routines_;
    }

    duration interval_;
    containers::tree_map<member_id, entry> peers_;
    unsigned routines_ = 0;
    time_point next_routine_ = (time_point::min)(), paused_until_ = (time_point::min)();
    member_id running_ = nobody;
    time_point began_;
    duration time_limit_ = least_limit * interval_;
};

} // namespace joinery::gossip::detail
