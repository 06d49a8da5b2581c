// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../peer.hpp"
#include "../channel/congestion.hpp"
#include "../datagram/kind.hpp"
#include "../datagram/layout.hpp"
#include "link_trial.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::gossip::detail {

/// Follows payload on its path. The receiver echoes it and keeps nothing.
struct flow_probe {
    static constexpr kind of = kind::flow_probe;
    std::uint64_t sent = 0;    ///< bytes of payload before it
    std::uint32_t time_us = 0; ///< the low bits of the sender's clock
    static void layout(auto& m, auto io) { io.varint(m.sent).fixed(m.time_us); }
};

struct flow_report {
    static constexpr kind of = kind::flow_report;
    flow_probe probe;
    std::uint64_t missing = 0; ///< datagrams of the link so far
    static void layout(auto& m, auto io) { io.part(m.probe).varint(m.missing); }
};

/// How much payload may be in flight to one member.
///
/// A serial line takes many seconds for the initial window, and pings would wait behind it. So the
/// first large datagram begins a link_trial, and only a few more follow until it is reported.
///
/// State      the window; the bytes sent, probed and reported; the least round trip.
/// Invariant  after the trial only a report shrinks it, so silence never does. It grows while the
///            path's queue is shorter than a target, so a transfer hardly delays updates.
/// Source     growth by the distance from a target delay: LEDBAT, RFC 6817; a decrease for each
///            lost datagram: Mathis 2009 (Relentless TCP); faster growth after calm rounds: H-TCP.
class send_window {
public:
    send_window() = default;
    /// `trip` is that of the member's pings. `passed_trip` is that of an earlier window to it.
    send_window(std::size_t datagram, duration trip, duration passed_trip = (duration::max)())
        : datagram_(datagram),
          size_(initial * datagram),
          round_size_(size_),
          trial_trip_(passed_trip),
          least_(std::clamp<duration>(trip, std::chrono::microseconds(1), longest_trip)),
          fastest_(least_),
          latest_(least_) {}

    /// `idle_trip` is the least round trip of all pings. A trial is repeated if that turns out far
    /// shorter, since the pings had then waited in a queue, which has made the link look fast.
    void require_trial(duration idle_trip) {
        if (idle_trip < fast_trip || idle_trip >= trial_trip_ / 2) return;
        trial_trip_ = idle_trip;
        trial_.emplace(idle_trip);
    }
    /// The idle trip with which the link has passed a trial; the maximum if it has not.
    duration passed_trip() const { return trial_ ? (duration::max)() : trial_trip_; }

    std::size_t size() const { return size_; }
    /// Whether the link is slow, or a trial that has just begun may show that.
    bool is_slow() const {
        return trial_ && (trial_->awaits_first_report() || least_size_ == least_if_slow);
    }
    bool has_lost() const { return missing_ != 0; }

    bool is_half_full() const { return 2 * in_flight() >= size_; }
    bool allows(time_point now) {
        if (in_flight() < size_) return pacer_.allows(now);
        pacer_.rest();
        return false;
    }
    void note_sent(time_point now, std::size_t bytes) {
        sent_ += bytes;
        if (trial_ && 2 * bytes > datagram_ && trial_->on_large(sent_, bytes, now))
            size_ = round_size_ = (std::min)(size_, in_flight() + (least - 1) * datagram_);
        used_ = (std::max)(used_, in_flight());
        const duration spread = calm_ == max_calm ? least_ / 2 : least_ * 4 / 5;
        pacer_.note_sent(now, spread * number(bytes) / number(size_));
    }
    /// Nothing more waits to be sent.
    void rest() { pacer_.rest(); }
    /// When payload that allows() has refused is to be tried again.
    time_point deadline() const { return in_flight() < size_ ? pacer_.deadline() : timeout(); }

    bool needs_probe(time_point now) const {
        if (trial_ && trial_->needs_probe(probed_)) return true;
        if (sent_ - probed_ >= (std::min)(size_ / 4, initial * datagram_)) return true;
        return in_flight() >= size_ && now >= timeout();
    }
    flow_probe probe(time_point now) {
        if (probed_ == sent_) ++timeouts_;
        if (probed_ == 0) reported_at_ = now;
        probed_ = sent_;
        probed_at_ = now;
        return {sent_, microseconds(now)};
    }
    /// Whether this is the first decrease of a round trip.
    bool take(const flow_report& report, time_point now) {
        const std::uint64_t upto = report.probe.sent;
        const duration trip = std::chrono::microseconds(microseconds(now) - report.probe.time_us);
        if (upto <= reported_ || upto > probed_ || trip > longest_trip) return false;
        const std::size_t delivered = wire::as_size(upto - std::exchange(reported_, upto));
        const duration gap = now - std::exchange(reported_at_, now);
        if (trial_ && report.missing != missing_) trial_->on_loss();
        const std::size_t lost = count_lost(report.missing, gap);
        round_gap_ = (std::max)(round_gap_, gap);
        timeouts_ = 0;
        latest_ = trip;
        least_ = std::clamp<duration>(trip, std::chrono::microseconds(1), least_);
        fastest_ = (std::min)(fastest_, least_);
        round_least_ = (std::min)(round_least_, trip);
        if (trial_) follow_trial(upto, trip, now);
        grow(delivered, trip - least_);
        const bool had_shrunk = has_shrunk_;
        const bool is_queued = trip > 2 * fastest_ + 10 * target_floor;
        if (lost != 0)
            shrink_to(size_ - (std::min)(size_, 4 * lost * datagram_),
                      is_queued ? least_size_ : least_for_loss);
        const bool is_first = has_shrunk_ && !had_shrunk;
        return (upto >= round_end_ && end_round()) || is_first;
    }

private:
    // In datagrams
    static constexpr std::size_t initial = 32, most = 4096, least = 4, least_if_slow = 2;
    static constexpr std::size_t least_for_loss = 16; ///< loss without a queue may be the line's

    static constexpr std::size_t max_calm = 8; ///< rounds; then it doubles in each, not by 1/8
    static constexpr duration target_floor = std::chrono::milliseconds(10); ///< a busy turn
    /// A link that needs a second for 32 datagrams of 1,400 bytes needs longer for a ping.
    static constexpr duration fast_trip = std::chrono::milliseconds(3);
    static constexpr duration longest_trip = std::chrono::minutes(1);

    static duration::rep number(std::size_t of) { return static_cast<duration::rep>(of); }
    static std::uint32_t microseconds(time_point at) {
        return static_cast<std::uint32_t>(at.time_since_epoch() / std::chrono::microseconds(1));
    }
    std::size_t in_flight() const { return wire::as_size(sent_ - reported_); }
    /// The queueing delay to aim at.
    duration target() const { return (std::max)(least_ / 8, target_floor); }
    duration patience() const {
        return std::max<duration>(2 * latest_, std::chrono::milliseconds(5));
    }
    time_point timeout() const {
        const duration longer = patience() * (1 << (std::min)(timeouts_ / 2, 6U));
        return probed_at_ + std::min<duration>(longer, std::chrono::seconds(1));
    }

    /// A link passes if it carries the initial window in a second. Any other starts with half a
    /// second of its time, since other members may share it.
    void follow_trial(std::uint64_t reported, duration trip, time_point now) {
        const bool had_rate = trial_->rate() != 0;
        trial_->on_report(reported, sent_, trip, now);
        const std::uint64_t rate = trial_->rate();
        if (rate >= initial * datagram_) {
            size_ = round_size_ = (std::max)(size_, initial * datagram_);
            least_size_ = least;
            trial_.reset();
        } else if (rate != 0 && !had_rate) {
            size_ = round_size_ = (std::max)(wire::as_size(rate / 2), least_if_slow * datagram_);
            least_size_ = size_ < 2 * least * datagram_ ? least_if_slow : least;
        }
    }

    /// What went missing before a silence, as in a partition, says nothing of the path now. A
    /// reordered datagram is missing only for a while, so only a new maximum counts.
    std::size_t count_lost(std::uint64_t missing, duration gap) {
        const bool follows = round_end_ != 0 && gap < 4 * patience();
        const std::uint64_t more = follows && missing > missing_ ? missing - missing_ : 0;
        missing_ = follows ? missing_ + more : missing;
        return static_cast<std::size_t>(std::min<std::uint64_t>(more, most));
    }
    bool is_used() const { return 2 * (std::max)(used_, used_before_) >= size_; }
    void grow(std::size_t delivered, duration queue) {
        is_calm_ = is_calm_ && queue < target() / 2;
        if (queue >= target() || !is_used()) return;
        const std::size_t slower = (std::min)(max_calm - calm_, std::size_t{3});
        const duration::rep more =
            number(delivered >> slower) + number(datagram_) * number(delivered) / number(size_);
        const auto scaled = static_cast<std::size_t>(more * (target() - queue) / target());
        size_ = (std::min)(size_ + scaled, most * datagram_);
    }
    /// By half at most in a round trip.
    void shrink_to(std::size_t bytes, std::size_t datagrams) {
        const std::size_t smaller = (std::max)({bytes, round_size_ / 2, datagrams * datagram_});
        is_calm_ = false;
        calm_ = 0;
        if (smaller >= size_) return;
        size_ = smaller;
        has_shrunk_ = true;
    }
    /// Whether that has made the round's first decrease. The least trip of a round shows the queue
    /// that stands, and no jitter.
    bool end_round() {
        const bool had_shrunk = has_shrunk_;
        if (const duration aim = least_ + target(); round_least_ > aim && is_used()) {
            // Behind a queue of its own, reports come evenly. Any other delay is the path's, such
            // as that of a member with long turns.
            if (size_ <= least_size_ * datagram_ || 4 * round_gap_ > 3 * round_least_)
                least_ = round_least_;
            else
                shrink_to(size_ / 256 * static_cast<std::size_t>(256 * aim / round_least_),
                          least_size_);
        }
        round_gap_ = {};
        calm_ = std::exchange(is_calm_, true) ? (std::min)(calm_ + 1, max_calm) : 0;
        used_before_ = std::exchange(used_, in_flight());
        round_end_ = sent_;
        round_size_ = size_;
        round_least_ = (duration::max)();
        return std::exchange(has_shrunk_, false) && !had_shrunk;
    }

    std::size_t datagram_ = 0;
    std::size_t size_ = 0;
    std::size_t least_size_ = least;                     ///< in datagrams
    std::uint64_t sent_ = 0, probed_ = 0, reported_ = 0; ///< bytes so far
    std::uint64_t missing_ = 0;
    time_point probed_at_ = (time_point::min)();
    time_point reported_at_;
    unsigned timeouts_ = 0; ///< in a row
    pacer pacer_;

    // A round ends when all is reported that was sent before it began.
    std::uint64_t round_end_ = 0;
    std::size_t round_size_ = 0;
    std::size_t used_ = 0, used_before_ = 0; ///< the most in flight, in this round and the last
    duration round_least_ = (duration::max)();
    duration round_gap_{0};       ///< the longest between two reports
    std::size_t calm_ = max_calm; ///< rounds in a row with no loss and hardly a queue
    bool is_calm_ = true;
    bool has_shrunk_ = false;

    std::optional<link_trial> trial_; ///< unless the link is known to be fast
    duration trial_trip_{0};

    duration least_{0};   ///< of the path as it is now
    duration fastest_{0}; ///< ever
    duration latest_{0};
};

} // namespace joinery::gossip::detail
