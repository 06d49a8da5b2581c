// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../channel_options.hpp"
#include "../../peer.hpp"
#include "congestion.hpp"
#include "inbox.hpp"
#include "packet.hpp"
#include "range_set.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace joinery::gossip::detail {

/// The receiving half of a channel: takes packets in, and decides when to acknowledge them.
///
/// State      two inboxes; the numbers of recent packets.
/// Invariant  a packet is acknowledged only if its bytes are kept: at once if it is urged or out of
///            order, else with the next packet that goes the other way, or after max_ack_delay.
/// Source     RFC 9000, 13.2.
template <class = void>
class channel_receiver {
public:
    explicit channel_receiver(const channel_options& options)
        : lanes_{{{options.window, (std::min)(options.max_message, channel_options::max_small)},
                  {options.window, options.max_message}}},
          max_ack_delay_(path_delay::max_ack_delay(options.lazy_acks)) {}

    bool is_broken() const { return lanes_[0].is_broken() || lanes_[1].is_broken(); }

    /// False if its bytes are not kept.
    bool take(const packet& came, time_point now) {
        if (!lanes_[came.is(packet::bulk) ? 1 : 0].take(came.offset, came.bytes)) return false;
        const std::uint64_t expected = numbers_.empty() ? 0 : numbers_.back().end;
        if (came.number >= expected) greatest_came_ = now;
        numbers_.add({came.number, came.number + 1});
        if (numbers_.size() > acknowledgement::max_ranges) numbers_.erase_below(numbers_[0].end);
        is_due_ = is_due_ || came.is(packet::urges) || came.number != expected;
        ack_time_ = (std::min)(ack_time_, now + max_ack_delay_);
        return true;
    }
    std::optional<std::vector<std::byte>> poll() {
        if (lanes_[1 - lane_].has_message()) lane_ = 1 - lane_;
        if (!lanes_[lane_].has_message()) return std::nullopt;
        return lanes_[lane_].take_message();
    }

    bool must_acknowledge() const {
        return is_due_ || lanes_[0].has_new_credit() || lanes_[1].has_new_credit();
    }
    bool may_acknowledge() const { return must_acknowledge() || ack_time_ != (time_point::max)(); }
    /// Precondition: room >= packet::least_room.
    void acknowledge(packet& made, std::size_t room, time_point now) {
        made.flags |= packet::acks;
        acknowledgement& ack = made.ack;
        const duration held = std::clamp<duration>(now - greatest_came_, {}, std::chrono::hours(1));
        ack.delay_us = static_cast<std::uint64_t>(held / std::chrono::microseconds(1));
        ack.lanes = {lanes_[0].report(), lanes_[1].report()};
        ack.count =
            (std::min)(numbers_.size(), (room - packet::head_bytes - 1) / packet::range_bytes);
        for (std::size_t n = 0; n < ack.count; ++n)
            ack.ranges[n] = numbers_[numbers_.size() - 1 - n];
        is_due_ = false;
        ack_time_ = (time_point::max)();
        forget_reported();
    }

    void tick(time_point now) { is_due_ = is_due_ || now >= ack_time_; }
    time_point deadline() const { return is_due_ ? (time_point::max)() : ack_time_; }

private:
    // A range is repeated in a few acknowledgements, which may be lost too.
    void forget_reported() {
        if (numbers_.empty()) return;
        std::uint64_t& old_end = ends_[reports_++ % ends_.size()];
        while (numbers_.size() > 1 && numbers_[0].end <= old_end)
            numbers_.erase_below(numbers_[0].end);
        old_end = numbers_.back().end;
    }

    std::array<inbox<>, 2> lanes_;
    duration max_ack_delay_;
    std::size_t lane_ = 1; ///< of the last message: the two take turns
    range_set<> numbers_;
    std::array<std::uint64_t, 4> ends_{}; ///< of the numbers at the last acknowledgements
    std::size_t reports_ = 0;
    time_point greatest_came_;
    time_point ack_time_ = (time_point::max)();
    bool is_due_ = false;
};

} // namespace joinery::gossip::detail
