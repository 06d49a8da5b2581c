// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../channel_options.hpp"
#include "../../peer.hpp"
#include "congestion.hpp"
#include "outbox.hpp"
#include "packet.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace joinery::gossip::detail {

/// The sending half of a channel: decides what goes next, and finds out what was lost.
///
/// State      two outboxes; the packets from the oldest in flight on; window, pacer and round trip.
/// Invariant  bytes that are sent again get a new packet number, so each sample of the round trip
///            is unambiguous. A timeout only sends probes: the window is halved when a later packet
///            has arrived, at most once a round trip.
/// Source     RFC 9002, 6; more patience after reordering: RACK, RFC 8985, 6.2.
template <class = void>
class channel_sender {
public:
    std::array<outbox<>, 2> lanes;

    std::uint64_t waiting() const { return lanes[0].waiting() + lanes[1].waiting(); }
    /// Since when packets are in flight and none was acknowledged; time_point::max() if none is.
    time_point unanswered_since() const { return in_flight_ != 0 ? progress_ : never; }
    /// Whether large packets may not fit the path. Small ones can still be acknowledged meanwhile.
    bool is_stuck() const {
        return timeouts_ > 5 || lanes[0].retries() > 5 || lanes[1].retries() > 5;
    }

    /// From now on it probes when idle, and so hears of a peer that has dropped the channel.
    void open(time_point now, const channel_options& options) {
        delay_.has_lazy_acks = options.lazy_acks;
        last_sent_ = now;
        keepalive_ = std::clamp<duration>(options.keepalive, std::chrono::milliseconds(100),
                                          std::chrono::hours(24));
    }

    bool may_send(time_point now) {
        if (probes_ != 0) return true;
        if (has_next() && in_flight_ < window_.size()) return pacer_.allows(now);
        pacer_.rest();
        return false;
    }
    /// Completes and writes the packet, and returns its length. Precondition: may_send.
    std::size_t write(packet& made, std::span<std::byte> into, time_point now) {
        if (lanes[1 - lane_].has_next()) lane_ = 1 - lane_;
        // The receiver delays its acknowledgements, unless the window is about to need one.
        const bool is_due = ++unurged_ >= std::min<std::size_t>(window_.size() / 4, 32);
        const bool can_wait = delay_.has_lazy_acks && 2 * in_flight_ < window_.size();
        const bool urges = probes_ != 0 || (is_due && !can_wait);
        if (urges) unurged_ = 0;
        made.flags |= packet::carries;
        if (lane_ == 1) made.flags |= packet::bulk;
        if (urges) made.flags |= packet::urges;
        made.number = next_number();
        made.offset = lanes[lane_].next_offset();
        const std::size_t head = made.write_head(into);
        sent_.push_back({now, {made.offset, made.offset}, lane_ == 1, true});
        const std::size_t size = lanes[lane_].take_next(into.subspan(head));
        sent_.back().bytes.end += size;
        note_sent(now);
        return head + size;
    }

    /// Whether it speaks only of what was sent.
    bool is_possible(const acknowledgement& ack) const {
        return ack.lanes[0].received <= lanes[0].sent() &&
               ack.lanes[1].received <= lanes[1].sent() &&
               (ack.count == 0 || ack.ranges[0].end <= next_number());
    }
    /// Precondition: is_possible(ack).
    void take(const acknowledgement& ack, time_point now, channel_statistics& stats) {
        for (std::size_t each = 0; each < lanes.size(); ++each) lanes[each].take(ack.lanes[each]);
        if (ack.count == 0) return;
        const std::uint64_t greatest = ack.ranges[0].end - 1;
        if (greatest >= oldest_ && at(greatest).is_in_flight)
            delay_.note(now - at(greatest).time, std::chrono::microseconds(ack.delay_us));
        arrived_ = (std::max)(arrived_, greatest);
        std::size_t fresh = 0;
        for (const number_range& range : ack.numbers())
            for (auto number = (std::max)(range.begin, oldest_); number < range.end; ++number) {
                if (!land(at(number))) continue;
                progress_ = now;
                timeouts_ = 0;
                if (number >= recovered_) ++fresh;
            }
        find_late(ack);
        find_lost(now, stats);
        if (greatest >= recovered_) window_.grow(fresh);
    }

    void tick(time_point now, channel_statistics& stats) {
        pacer_.tick(now);
        if (now >= loss_time_) find_lost(now, stats);
        if (now < timeout()) return;
        probes_ = 2;
        if (in_flight_ == 0) return; // asks for credit, or is a keepalive
        ++stats.timeouts;
        flight& oldest = at(oldest_);
        outbox_of(oldest).send_again(oldest.bytes);
        if (++timeouts_ < 16) return;
        land(oldest); // or the probes of a long silence would pile up
        forget_landed();
    }
    time_point deadline() const { return (std::min)({pacer_.deadline(), loss_time_, timeout()}); }

private:
    static constexpr time_point never = (time_point::max)();
    struct flight {
        time_point time;
        number_range bytes;
        bool is_bulk = false;
        bool is_in_flight = false;
    };

    bool has_next() const { return lanes[0].has_next() || lanes[1].has_next(); }
    std::uint64_t next_number() const { return first_ + sent_.size(); }
    flight& at(std::uint64_t number) { return sent_[wire::as_size(number - first_)]; }
    outbox<>& outbox_of(const flight& one) { return lanes[one.is_bulk ? 1 : 0]; }

    time_point timeout() const {
        if (probes_ != 0 || last_sent_ == never) return never;
        if (in_flight_ != 0) return last_sent_ + delay_.timeout(timeouts_);
        if (!lanes[0].lacks_credit() && !lanes[1].lacks_credit()) return last_sent_ + keepalive_;
        return last_sent_ + std::max<duration>(delay_.timeout(0), std::chrono::milliseconds(100));
    }
    void note_sent(time_point now) {
        if (in_flight_++ == 0) progress_ = now;
        last_sent_ = now;
        window_.note_use(in_flight_);
        if (probes_ != 0) {
            probes_ = has_next() && timeouts_ < 8 ? probes_ - 1 : 0;
            return;
        }
        // By the least round trip, since the mean includes the time that a busy peer takes.
        const duration spread = window_.is_starting() ? delay_.least() / 2 : delay_.least() * 4 / 5;
        pacer_.note_sent(now, spread / static_cast<duration::rep>(window_.size()));
    }
    /// Whether it was still in flight.
    bool land(flight& one) {
        if (!one.is_in_flight) return false;
        one.is_in_flight = false;
        --in_flight_;
        return true;
    }
    void forget_landed() {
        while (oldest_ < next_number() && !at(oldest_).is_in_flight) ++oldest_;
        if (2 * (oldest_ - first_) < sent_.size()) return;
        sent_.erase(sent_.begin(), sent_.begin() + static_cast<std::ptrdiff_t>(oldest_ - first_));
        first_ = oldest_;
    }

    void find_lost(time_point now, channel_statistics& stats) {
        const duration slack = delay_.recent() * (1 + reorderings_) / 8;
        const duration patience = delay_.recent() + (std::max)(slack, path_delay::granularity);
        loss_time_ = never;
        for (std::uint64_t number = oldest_; number < arrived_ && loss_time_ == never; ++number) {
            flight& one = at(number);
            if (!one.is_in_flight) continue;
            if (now >= one.time + patience || (reorderings_ == 0 && number + 3 <= arrived_))
                lose(number, stats);
            else
                loss_time_ = one.time + patience;
        }
        forget_landed();
    }
    void lose(std::uint64_t number, channel_statistics& stats) {
        flight& one = at(number);
        outbox_of(one).send_again(one.bytes);
        land(one);
        if (one.bytes.end <= outbox_of(one).acknowledged()) return; // its bytes have arrived
        ++stats.lost;
        if (number >= recovered_) {
            ++stats.slowdowns;
            window_.halve();
            recovered_ = next_number();
            missed_.clear();
        }
        if (missed_.size() < 256) missed_.push_back(number);
    }
    /// If all that has halved the window arrives after all, the path reorders.
    void find_late(const acknowledgement& ack) {
        const auto has_arrived = [&](std::uint64_t number) {
            return std::any_of(ack.numbers().begin(), ack.numbers().end(),
                               [&](const number_range& each) { return each.contains(number); });
        };
        if (std::erase_if(missed_, has_arrived) == 0) return;
        reorderings_ = (std::min)(reorderings_ + 1, 7);
        if (missed_.empty()) window_.undo();
    }

    congestion_window window_;
    pacer pacer_;
    path_delay delay_;

    std::vector<flight> sent_;
    std::uint64_t first_ = 0;     ///< the number of sent_[0]
    std::uint64_t oldest_ = 0;    ///< of the oldest in flight
    std::uint64_t arrived_ = 0;   ///< the greatest that was acknowledged
    std::uint64_t recovered_ = 0; ///< the first that was sent with the halved window
    std::vector<std::uint64_t> missed_;
    std::size_t in_flight_ = 0;
    std::size_t lane_ = 1; ///< of the last packet: the two take turns
    std::size_t unurged_ = 0;
    int reorderings_ = 0;

    time_point last_sent_ = never; ///< until the channel is open
    duration keepalive_{0};
    time_point progress_;
    time_point loss_time_ = never;
    unsigned timeouts_ = 0; ///< in a row
    unsigned probes_ = 0;   ///< to be sent whatever the window says
};

} // namespace joinery::gossip::detail
