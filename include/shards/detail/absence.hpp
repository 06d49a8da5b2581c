// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replication.hpp"

#include <utility>

namespace joinery::shards::detail {

/// Notices that this member was away, though its channels have stayed open, and asks the others for
/// new reports. It was away if it was frozen, received no datagram for longer than a probe
/// interval, or received `missed` from a coordinator.
///
/// Invariant  a peer's reports are stale until it has answered a refresh that was sent afterwards.
/// Cost       a pass over the shards at both ends, at most ten times a second for each peer.
class absence {
public:
    /// After so long without an acknowledgement, the others stop pushing.
    static constexpr duration tolerance = gossip::channel_options{}.unreachable_after;

    absence(const site& its, detail::views& known, detail::replication& catch_up,
            const gossip::config& settings)
        : at_(its),
          views_(known),
          replication_(catch_up),
          max_silence_(settings.interval * settings.probe_intervals + tolerance) {}

    void was_away() {
        for (member who = 1; who < at_.peers.size(); ++who) views_.mark_stale(who);
        has_work_ = true;
    }
    /// A datagram of the cluster has come.
    void heard() {
        check_silence();
        heard_at_ = at_.env.now;
    }
    void check_silence() {
        if (is_silent()) was_away();
    }

    void on(member from, bare<kind::missed>) {
        views_.mark_stale(from);
        has_work_ = true;
    }
    void on(member from, const refresh& came) {
        at_.peers[from].refresh.owed = came.nonce;
        has_work_ = true;
    }
    void on(member from, const refreshed& came) {
        refresh_state& its = at_.peers[from].refresh;
        if (came.nonce == 0 || came.nonce != its.asked) return;
        its.is_stale = false;
        its.asked = 0;
        replication_.await_reports_of(from);
    }

    void tick() {
        if (at_.env.now < deadline()) return;
        has_work_ = false;
        pause_until_ = at_.env.now + milliseconds(100);
        for (member who = 1; who < at_.peers.size(); ++who) {
            refresh_state& its = at_.peers[who].refresh;
            // A member that leaves gets no pushes, so it would refresh and pull for ever.
            if (its.is_stale && its.asked == 0 && !at_.peers[self].is_leaving) {
                its.asked = at_.env.nonce();
                at_.peers.send(who, refresh{its.asked});
            }
            if (its.owed == 0) continue;
            its.is_warned = false;
            replication_.report_to(who);
            at_.peers.send_synced(who, refreshed{{std::exchange(its.owed, 0)}});
        }
    }
    time_point deadline() const { return has_work_ && !is_silent() ? pause_until_ : never; }

private:
    bool is_silent() const { return at_.env.now - heard_at_ > max_silence_; }

    site at_;
    detail::views& views_;
    detail::replication& replication_;
    duration max_silence_;
    time_point heard_at_ = origin;
    time_point pause_until_ = origin;
    bool has_work_ = false;
};

} // namespace joinery::shards::detail
