// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/replica_id.hpp"
#include "peer.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip {

/// The two streams of a channel. Each keeps its order, and neither waits for the other.
enum class lane : std::uint8_t { urgent, bulk };

/// The limits of each channel. For each lane a receiver holds a window and one message.
struct channel_options {
    static constexpr std::size_t max_small = std::size_t{64} << 10U; ///< larger messages are bulk

    std::size_t max_message = std::size_t{1} << 30U; ///< a longer one closes the channel
    std::size_t max_waiting = std::size_t{1} << 30U; ///< send refuses once so many bytes wait
    std::size_t window = std::size_t{8} << 20U;      ///< bytes under way or unread; 64 KiB to 1 GiB
    duration unreachable_after = std::chrono::milliseconds(500);
    duration keepalive = std::chrono::seconds(5); ///< an idle end probes after this time
    /// Acknowledgements wait 20 ms instead of 2 for data to travel with, and are requested less
    /// often. A lost last datagram is retransmitted that much later. Set it on both ends.
    bool lazy_acks = false;
};

enum class channel_event_kind : std::uint8_t {
    message,
    opened, ///< precedes the messages of each channel
    closed  ///< what was under way, in either direction, may be lost and is never sent again
};

struct channel_event {
    channel_event_kind kind = channel_event_kind::message;
    crdt::replica_id peer;
    std::vector<std::byte> bytes; ///< of a message
};

/// What all channels have done since they were made.
struct channel_statistics {
    using count = std::uint64_t;
    count datagrams_out = 0, datagrams_in = 0;
    count lost = 0;      ///< datagrams whose bytes were sent again
    count timeouts = 0;  ///< times that no acknowledgement came
    count slowdowns = 0; ///< times that a congestion window was halved
    count refused = 0;   ///< datagrams that were malformed, beyond a limit, or of another channel
    count too_large = 0; ///< messages of peers above max_message, or without memory
};

} // namespace joinery::gossip
