// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../peer.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::gossip::detail {

/// Estimates a link's rate from flights of large datagrams. A ping cannot tell a slow link from a
/// long one, but a large datagram takes longer than a ping only on the slow one.
///
/// A flight is a large datagram, and all that is sent until that is reported. Positions are bytes
/// of payload sent so far, as in flow_probe.
///
/// State      the flight under way; the best estimate.
/// Invariant  a member that is busy looks like a slow link, so a report never lowers the estimate.
/// Source     packet trains: Jain and Routhier 1986.
class link_trial {
public:
    /// `idle_trip` is the round trip of a small datagram that waits in no queue.
    explicit link_trial(duration idle_trip) : idle_trip_(idle_trip) {}

    /// Bytes a second; 0 until a flight is reported.
    std::uint64_t rate() const { return rate_; }
    bool awaits_first_report() const { return flight_ && rate_ == 0; }
    bool needs_probe(std::uint64_t probed) const { return flight_ && probed < flight_->first_end; }

    /// A large datagram has left, and ends at `sent`. True if it begins the first flight.
    bool on_large(std::uint64_t sent, std::size_t bytes, time_point now) {
        if (flight_) return false;
        flight_ = {.started = now, .start = sent - bytes, .first_end = sent};
        return !std::exchange(has_begun_, true);
    }
    /// A lost datagram takes no time on the link, so the flight's first one no longer counts.
    void on_loss() {
        if (flight_) flight_->start = flight_->first_end;
    }
    void on_report(std::uint64_t reported, std::uint64_t sent, duration trip, time_point now) {
        if (!flight_ || reported < flight_->first_end) return;
        if (flight_->end == 0) flight_->end = sent;
        // If a probe was lost, the flight seems to take long, but the trip does not.
        if (rate_ == 0) note(flight_->first_end - flight_->start, trip);
        note(reported - flight_->start, now - flight_->started);
        if (reported >= flight_->end) flight_.reset();
    }

private:
    struct flight {
        time_point started;
        std::uint64_t start = 0, first_end = 0; ///< of its first datagram
        std::uint64_t end = 0;                  ///< 0 until that is reported
    };

    void note(std::uint64_t bytes, duration taken) {
        const duration delay = taken - (std::min)(taken, idle_trip_);
        const auto microseconds = static_cast<std::uint64_t>(delay / std::chrono::microseconds(1));
        rate_ = (std::max)(rate_, bytes * 1'000'000 / (microseconds + 1));
    }

    duration idle_trip_;
    std::optional<flight> flight_;
    bool has_begun_ = false;
    std::uint64_t rate_ = 0;
};

} // namespace joinery::gossip::detail
