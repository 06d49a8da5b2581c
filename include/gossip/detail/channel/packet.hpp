// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/detail/shared/varint.hpp"
#include "../../../wire/reader.hpp"
#include "../datagram/layout.hpp"
#include "range_set.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

namespace joinery::gossip::detail {

/// What a receiver has, and what it has room for.
struct acknowledgement {
    static constexpr std::size_t max_ranges = 48;
    struct progress {
        std::uint64_t received = 0; ///< all bytes before this offset
        std::uint64_t credit = 0;   ///< so many more may be sent
    };

    std::uint64_t delay_us = 0; ///< since the packet with the greatest number came
    std::array<progress, 2> lanes{};
    std::size_t count = 0;
    std::array<number_range, max_ranges> ranges; ///< of packet numbers, descending

    std::span<const number_range> numbers() const { return {ranges.data(), count}; }
};

/// One datagram of a channel; see docs/internals/gossip-format.md.
struct packet {
    enum flag : std::uint8_t { acks = 1, carries = 2, bulk = 4, urges = 8, offers = 16 };
    static constexpr std::size_t range_bytes = 2 * wire::max_varint;
    /// The longest head without its ranges.
    static constexpr std::size_t head_bytes = 1 + 8 + 8 + 1 + 7 * wire::max_varint;
    static constexpr std::size_t least_room = head_bytes + 2 * range_bytes;

    std::uint8_t flags = 0;
    std::uint64_t to = 0;      ///< the receiver's name of the channel; 0 asks for one
    std::uint64_t from = 0;    ///< the sender's
    std::uint64_t refused = 0; ///< offers: the rejected name that the receiver sent to
    acknowledgement ack;       ///< acks
    std::uint64_t number = 0;  ///< carries: never used twice
    std::uint64_t offset = 0;
    std::span<const std::byte> bytes; ///< a view into what was read

    bool is(flag what) const { return (flags & what) != 0; }

    /// Writes all but the bytes, and returns its length. Precondition: there is room.
    std::size_t write_head(std::span<std::byte> into) const {
        std::byte* at = into.data();
        const auto varint = [&](auto... values) { ((at += wire::store_varint(at, values)), ...); };
        *at++ = static_cast<std::byte>(flags);
        put_fixed(at, to);
        put_fixed(at, from);
        if (is(offers)) put_fixed(at, refused);
        if (is(acks)) {
            varint(ack.delay_us);
            for (const auto& each : ack.lanes) varint(each.received, each.credit);
            varint(ack.count);
            for (std::size_t n = 0; n < ack.count; ++n) {
                const number_range& each = ack.ranges[n];
                varint(n == 0 ? each.end : ack.ranges[n - 1].begin - each.end, each.size());
            }
        }
        if (is(carries)) varint(number, offset);
        return static_cast<std::size_t>(at - into.data());
    }

    /// Whether the datagram is exactly one packet. Its numbers are then too small to overflow.
    bool read(std::span<const std::byte> datagram) {
        wire::reader r(datagram);
        flags = r.u8();
        to = r.fixed64();
        from = r.fixed64();
        if (is(offers)) refused = r.fixed64();
        if (is(acks)) read_ack(r);
        if (is(carries)) {
            number = bounded(r, greatest);
            offset = bounded(r, greatest);
            bytes = r.raw(r.left());
        }
        const bool is_known = to == 0       ? flags == 0
                              : is(carries) ? flags < offers
                                            : flags == acks || flags == offers;
        return r.ok() && r.left() == 0 && from != 0 && is_known;
    }

private:
    static constexpr std::uint64_t greatest = std::uint64_t{1} << 62U;

    static std::uint64_t bounded(wire::reader& r, std::uint64_t most) {
        const std::uint64_t value = r.varint();
        if (value <= most) return value;
        r.fail(wire::errc::too_large);
        return 0;
    }
    void read_ack(wire::reader& r) {
        ack.delay_us = bounded(r, 0xffff'ffffU);
        for (auto& each : ack.lanes) each = {bounded(r, greatest), bounded(r, greatest)};
        ack.count = wire::as_size(bounded(r, acknowledgement::max_ranges));
        std::uint64_t above = 0;
        for (std::size_t n = 0; n < ack.count; ++n) {
            const std::uint64_t end = n == 0 ? bounded(r, greatest) : above - bounded(r, above);
            above = end - bounded(r, end);
            ack.ranges[n] = {above, end};
            if (above == end) r.fail(wire::errc::bad_value);
        }
    }
};

} // namespace joinery::gossip::detail
