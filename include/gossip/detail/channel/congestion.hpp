// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../peer.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace joinery::gossip::detail {

/// How many packets may be in flight.
///
/// Invariant  it doubles in a round trip until the first loss and halves at each. Then it grows by
///            one a round trip, and the faster the longer no loss comes. It is never raised above
///            twice of what was used.
/// Source     NewReno, RFC 9002, 7; growth by the time since a loss: H-TCP, Leith and Shorten 2004.
class congestion_window {
public:
    std::size_t size() const { return size_; }
    bool is_starting() const { return size_ < threshold_; }

    void note_use(std::size_t in_flight) { used_ = (std::max)(used_, in_flight); }
    void grow(std::size_t acknowledged) {
        std::size_t more = acknowledged;
        if (!is_starting()) {
            counted_ += acknowledged;
            if (counted_ < size_) return;
            counted_ -= size_;
            more = 1 + rounds_++ / 4;
        }
        size_ = (std::max)(size_, (std::min)({size_ + more, 2 * used_, most}));
    }
    void halve() {
        size_before_ = size_;
        threshold_before_ = threshold_;
        threshold_ = size_ = (std::max)(size_ / 2, least);
        used_ = counted_ = rounds_ = 0;
    }
    /// What seemed lost was only late.
    void undo() {
        size_ = (std::max)(size_, size_before_);
        threshold_ = (std::max)(threshold_, threshold_before_);
    }

private:
    static constexpr std::size_t least = 4;
    static constexpr std::size_t most = 8192; ///< a link loses count after 32,768 lost datagrams

    std::size_t size_ = 16;
    std::size_t threshold_ = most;
    std::size_t size_before_ = 0;
    std::size_t threshold_before_ = 0;
    std::size_t used_ = 0;
    std::size_t counted_ = 0; ///< acknowledged in this round
    std::size_t rounds_ = 0;  ///< since the last loss
};

/// Spreads packets over time, so that a window does not hit a queue at once.
///
/// Invariant  a burst is ten packets or two milliseconds' worth, which is what timers resolve. A
///            caller that comes late makes up for it, or long turns would starve the channel.
/// Source     RFC 9002, 7.7; the size of bursts as in quinn.
class pacer {
public:
    bool allows(time_point now) {
        is_holding_ = is_holding_ || now < next_;
        wake_ = now < next_ ? next_ : (time_point::max)();
        return now >= next_;
    }
    void note_sent(time_point now, duration gap) {
        const duration burst = std::max<duration>(10 * gap, std::chrono::milliseconds(2));
        next_ = (is_holding_ ? next_ : (std::max)(next_, now - burst)) + gap;
    }
    /// The sender has stopped for another reason.
    void rest() {
        is_holding_ = false;
        wake_ = (time_point::max)();
    }

    void tick(time_point now) {
        if (now >= wake_) wake_ = (time_point::max)();
    }
    time_point deadline() const { return wake_; }

private:
    time_point next_ = (time_point::min)();
    time_point wake_ = (time_point::max)();
    bool is_holding_ = false;
};

/// The round trip of one path.
///
/// Source     RFC 9002, 5.
class path_delay {
public:
    static constexpr duration granularity = std::chrono::milliseconds(1);
    static constexpr duration max_ack_delay(bool is_lazy) {
        return std::chrono::milliseconds(is_lazy ? 20 : 2);
    }

    bool has_lazy_acks = false;

    void note(duration trip, duration held_back) {
        trip = std::clamp<duration>(trip, duration(1), std::chrono::minutes(1));
        const bool is_first = least_ == duration::zero();
        least_ = is_first ? trip : (std::min)(least_, trip);
        // A busy peer is part of the path.
        held_back = (std::min)(held_back, max_ack_delay(has_lazy_acks));
        latest_ = trip - held_back >= least_ ? trip - held_back : trip;
        deviation_ = is_first ? trip / 2 : (3 * deviation_ + std::chrono::abs(mean_ - latest_)) / 4;
        mean_ = is_first ? trip : (7 * mean_ + latest_) / 8;
    }

    /// 0 before the first sample.
    duration least() const { return least_; }
    duration recent() const { return (std::max)(mean_, latest_); }
    /// How long to wait for an acknowledgement after so many timeouts in a row. A second at most:
    /// a pause of this process looks like a long round trip, and a timeout only costs a probe.
    duration timeout(unsigned timeouts) const {
        const duration first =
            mean_ + (std::max)(4 * deviation_, granularity) + max_ack_delay(has_lazy_acks);
        const duration doubled = first * (1 << (std::min)(timeouts, 10U));
        return std::min<duration>(doubled, std::chrono::seconds(1));
    }

private:
    duration least_{0};
    duration latest_{0};
    duration mean_ = std::chrono::milliseconds(32);
    duration deviation_ = std::chrono::milliseconds(16);
};

} // namespace joinery::gossip::detail
