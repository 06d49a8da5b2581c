// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/entropy.hpp"
#include "detail/membership/members.hpp"
#include "event.hpp"
#include "membership_config.hpp"
#include "peer.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::gossip {

/// Who is there, as this member finds by asking.
///
/// State      itself, the members, the questions that are open, the hints to pass on.
/// Value      copyable; the same calls on copies give the same bytes and events.
/// Invariant  no clock, thread, socket or chance but the seed and the entropy; no
///            datagram above max_datagram; a source that has not shown that it is there gets one
///            short answer and is forgotten.
/// Cost       idle: a ping and an ack a period; a datagram O(log members).
/// Source     SWIM, Das et al. 2002; Lifeguard, Dadgar et al. 2017.
class membership {
public:
    /// Throws std::invalid_argument for a configuration that no datagram can be made for.
    explicit membership(membership_config settings) : parts_(with_entropy(std::move(settings))) {}
    /// The same for a test: one seed gives the same bytes in each run.
    membership(membership_config settings, std::uint64_t seed)
        : parts_(std::move(settings), seed) {}

    /// Takes a datagram that came from `from`, the address to answer to if the sender names none.
    receipt receive(std::string_view from, std::span<const std::byte> datagram, time_point now) {
        parts_.advance(now);
        detail::members::incoming rest;
        const receipt made{parts_.receive(from, datagram, rest)};
        const bool other = rest.from != nullptr && !detail::is_membership(rest.what);
        return other ? receipt{receipt::status::unsupported} : made;
    }

    /// Does what is due. Late, repeated and backward ticks are harmless.
    void tick(time_point now) {
        parts_.advance(now);
        parts_.tick();
    }
    /// When tick has something to do next; time_point::min() before the first.
    time_point next_deadline() const { return parts_.self.clock.outside(parts_.deadline()); }

    /// Writes the next datagram into the buffer, which should have max_datagram bytes.
    std::optional<outgoing> poll_outgoing(std::span<std::byte> buffer) {
        return parts_.self.links.poll(buffer, traffic_, [](const auto&) {});
    }

    std::optional<event> poll_event() { return parts_.self.events.poll(); }

    /// All that are known, this member itself excepted, by name.
    std::vector<peer> members() const { return parts_.list(); }
    /// Those of them that are alive or only suspected.
    std::size_t live_count() const { return parts_.live_count(); }

    /// Says goodbye; what is left to say is polled.
    void leave() { parts_.leave(); }
    bool has_left() const { return parts_.self.leaving; }
    /// Two processes of one name both stay members, so this is always false; see id_clash.
    bool displaced() const { return false; }

    void set_metadata(std::vector<std::byte> metadata) {
        if (!parts_.present(parts_.self.settings.address, std::move(metadata)))
            throw std::invalid_argument("gossip: metadata do not fit into a datagram");
    }
    void set_address(const std::string& address) {
        if (!parts_.present(address, parts_.self.settings.metadata))
            throw std::invalid_argument("gossip: the address does not fit into a datagram");
    }
    /// Replaces the seeds and greets the new ones. Members stay members.
    void set_seeds(std::vector<std::string> seeds) {
        parts_.self.links.check_reach(seeds);
        parts_.set_seeds(std::move(seeds));
    }
    /// Whether the stranger that an event join_requested told of may come in.
    void admit(const std::string& name, bool yes) { parts_.admit(name, yes); }

    /// How badly this member itself is doing: 0 well, 8 hardly at all; its patience grows with it.
    unsigned health() const { return parts_.detector.health(); }
    membership_statistics counts() const {
        membership_statistics all = parts_.self.counts;
        all.dropped_events = parts_.self.events.dropped();
        return all;
    }

private:
    static detail::members with_entropy(membership_config settings) {
        detail::draw_if_missing(settings.entropy);
        const std::uint64_t seed = detail::number_from(settings.entropy, 0);
        return {std::move(settings), seed};
    }

    detail::members parts_;
    statistics traffic_;
};

} // namespace joinery::gossip
