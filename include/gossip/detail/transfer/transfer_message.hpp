// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../datagram/message.hpp"

#include <cstddef>
#include <cstdint>

// A state transfer is a sequence of records. Each is cut into chunks, which are numbered through.
namespace joinery::gossip::detail {

/// The first byte of a record.
enum class record_kind : std::uint8_t {
    covered = 1,   ///< for each origin, the last item that the source had received at the start
    live = 2,      ///< a delta without cancellations
    cancelled = 3, ///< a delta that waits for the guard
    end = 4,       ///< the guard: the dots that the source has learned since the start
    incomplete = 5 ///< an end after something was left out, so the cancellations are void
};

struct covered_items {
    containers::column<item_range> last;
    static void layout(auto& m, auto io) { io.list(m.last, 10); }
};

struct state_request {
    static constexpr kind of = kind::state_request;
    static constexpr std::size_t overhead = 1 + 4 + 1 + 4 * wire::max_varint + 3;
    static constexpr std::size_t range_bytes = 8;         ///< at most, within max_ahead
    static constexpr std::uint64_t max_ahead = 1U << 14U; ///< chunks beyond `next`

    std::uint32_t nonce = 0;
    std::uint8_t is_idle = 0;     ///< no chunk has come since the last request
    std::uint64_t max_record = 0; ///< in bytes
    std::uint64_t next = 0;       ///< all chunks before it have come
    std::uint64_t seen = 0;       ///< what was sent under a lower serial has come or is lost
    containers::column<byte_range> missing; ///< chunks, counted from `next`

    static void layout(auto& m, auto io) {
        io.fixed(m.nonce, m.is_idle).varint(m.max_record, m.next, m.seen).list(m.missing, 2);
    }
};

struct state_chunk {
    static constexpr kind of = kind::state_chunk;
    static constexpr std::size_t overhead = 1 + 4 + 5 + 5 + 3 + 3 + 3;

    std::uint32_t nonce = 0;
    std::uint64_t serial = 0; ///< counts each sending
    std::uint64_t number = 0;
    std::uint64_t index = 0; ///< in its record
    std::uint64_t count = 0; ///< of the record's chunks; 0: the source has no such transfer
    bytes_view bytes = {};

    static void layout(auto& m, auto io) {
        io.fixed(m.nonce).varint(m.serial, m.number, m.index, m.count).bytes(m.bytes);
    }
};

} // namespace joinery::gossip::detail
