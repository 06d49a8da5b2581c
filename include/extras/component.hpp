// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/event.hpp"
#include "../gossip/peer.hpp"

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace joinery::extras {

/// Room for any datagram. It converts to std::span<std::byte>.
using datagram_buffer = std::array<std::byte, 65'536>;

/// What host::run takes: a state machine without I/O, as gossip::engine, gossip::replica or a
/// wrapper of yours. One thread makes all calls, one at a time; none of them may wait for long.
///
///     gossip::receipt receive(std::string_view from, std::span<const std::byte>, time_point now);
///         A datagram, decrypted, and its source as "address:port". Neither outlives the call.
///     void tick(time_point now);
///         Called in every turn, so also before the deadline. `now` is a steady clock.
///     time_point next_deadline();
///         When the next turn is due at the latest. A time that has passed means at once.
///     std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer);
///         Writes the next datagram into the buffer. Called until there is none or the socket is
///         full.
///     std::optional<gossip::event> poll_event();
///         Or a stream::worker_event. Called until there is none.
///
/// The host uses these if they are there:
///
///     poll_store(), stored(id, born), failed(id)   see storing_component
///     observe_wall(ms)      the wall clock, before each tick
///     caught_up()           whether /readyz answers 200; without it, it does
///     drain(), is_drained() when the run ends, it first gets some seconds to finish its work
///     quiesce(), is_quiet() then it gets some seconds to finish its requests and hand on its ids
///     leave(within)         only of an engine or a replica: the host waits for handed_over
///     leave()               called once, when the run ends
///     members()             for /status; while one is live, the host lingers before leave()
///     statistics(), lags(), partition_statuses() with self(), live_status()
///                           for /status and /metrics; the waits of the last also for /readyz,
///                           and the first once a second, for the spanning tree's warnings
///     absent_voters(), remove(name)   for extras::voters_tool
///     poll_failure()        an optional string for the log: why the output waits
///     set_record_reader(f)  see gossip::replica; only for a folder without a codec
template <class C>
concept component = requires(C& it, std::string& from, const std::span<const std::byte>& datagram,
                             datagram_buffer& buffer) {
    { it.receive(from, datagram, gossip::time_point()) } -> std::convertible_to<gossip::receipt>;
    it.tick(gossip::time_point());
    it.next_deadline().time_since_epoch();
    it.poll_outgoing(buffer);
    *it.poll_event();
};

/// A component that keeps records in the host's folder or backend.
///
///     std::optional<gossip::store_request> poll_store();
///         The next write. Called until there is none or too many bytes wait for the disk.
///     void stored(std::uint64_t id, std::uint64_t born);
///     void failed(std::uint64_t id);
///         Each write gets one of the two, in the order of the writes.
template <class C>
concept storing_component = component<C> && requires(C& it, const std::uint64_t& number) {
    *it.poll_store();
    it.stored(number, number);
    it.failed(number);
};

} // namespace joinery::extras
