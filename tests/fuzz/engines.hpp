// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gossip/detail/datagram/greeting.hpp>
#include <gossip/detail/datagram/link.hpp>
#include <gossip/detail/engine_core.ipp>

#include <algorithm>
#include <cstddef>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "../gossip/support/shared_state.hpp"

struct joinery::gossip::detail::engine_inspector {
    static engine_parts& parts_of(gossip_test::engine& of) {
        return static_cast<engine_core_impl<>&>(*of.core_).parts;
    }
};

// Two engines that know each other, at rest and in the middle of what they have to tell.
namespace fuzz {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;
using gossip_test::address_of;
using gossip_test::config_of;
using gossip_test::engine;
using gossip_test::sent;
using gossip_test::shared_state;
using gossip_test::take_outgoing;
using namespace std::chrono_literals;

inline constexpr auto start = gossip::time_point{} + 1h;

inline constexpr std::size_t max_datagram = 700;

/// Small datagrams and short memories, so that repairs have something to do.
inline gossip::config settings_of(std::size_t node) {
    gossip::config made = config_of(node, 2);
    made.max_datagram = max_datagram;
    made.relay_bytes = 700;
    return made;
}

/// A datagram of any message from an engine that has met engine 0, as if it had a mistake.
inline std::vector<std::byte> sealed(engine& by, std::span<const std::byte> message) {
    if (message.empty()) return {};
    auto& net = gossip::detail::engine_inspector::parts_of(by).peers.members.self.links;
    return net.seal(*net.roster.at(address_of(0))[0], message);
}
/// Any bytes behind the code of a greeting.
inline std::vector<std::byte> greeted(std::span<const std::byte> bytes) {
    const gossip::config peer = config_of(1, 2);
    const gossip::detail::keyring keys(peer.cluster, peer.secret, {}, {});
    wire::writer w;
    w.raw(bytes);
    w.fixed64(keys[0](bytes).lo);
    return w.take();
}
/// The message inside a datagram; none in a greeting.
inline std::vector<std::byte> opened(std::span<const std::byte> datagram) {
    using gossip::detail::link;
    const std::byte what = datagram[0] & ~link::whole_flag;
    if (is_greeting(static_cast<gossip::detail::kind>(what))) return {};
    const auto body =
        what == datagram[0] ? link::message_in(datagram) : link::introduction_in(datagram)->message;
    std::vector<std::byte> message{what};
    message.insert(message.end(), body.begin(), body.end());
    return message;
}

inline void work(engine& on, std::size_t node, std::uint32_t rounds) {
    for (std::uint32_t each = 0; each < rounds; ++each) {
        const std::string word = "word" + std::to_string(each % 7);
        on.update(&shared_state::seen, [&](auto& s, auto id) { return s.add(id, each); });
        on.update(&shared_state::tags, [&](auto& s, auto id) { return s.add(id, word); });
        on.update(&shared_state::hits, [&](auto& s, auto id) { return s.increment(id, each); });
        on.update(&shared_state::motto,
                  [&](auto& s, auto id) { return s.assign(id, each * 2 + node, word); });
        on.update(&shared_state::words, [&](auto& s, auto id) {
            return s.update(id, word, [](auto& n, auto self) { return n.increment(self); });
        });
        on.update(&shared_state::rooms, [&](auto& s, auto id) {
            return s.update(id, "room", [&](auto& r, auto self) { return r.add(self, word); });
        });
        while (on.poll_event()) {} // ends the turn: each travels by itself
    }
    on.update(&shared_state::tags, [](auto& s, auto id) { return s.remove(id, "word3"); });
}

/// A pair of engines and what they have said so far.
struct pair {
    std::vector<engine> both;
    std::vector<sent> said;
    gossip::time_point now = start;

    pair() {
        for (std::size_t node = 0; node < 2; ++node)
            both.emplace_back(settings_of(node), 90 + node);
    }

    /// The other hears what a node has to say now; with `deaf`, nothing arrives.
    void speak(std::size_t node, bool deaf = false) {
        for (sent& each : take_outgoing(both[node])) {
            if (!deaf && each.to == address_of(1 - node))
                both[1 - node].receive(address_of(node), each.bytes, now);
            said.push_back(std::move(each));
        }
    }
    void exchange(bool deaf = false) {
        for (std::size_t node = 0; node < 2; ++node) speak(node, deaf);
    }

    void run_for(gossip::duration span, bool deaf = false) {
        for (const auto end = now + span; now < end; now += 50ms) {
            for (engine& each : both) each.tick(now);
            for (int round = 0; round < 4; ++round) exchange(deaf);
        }
    }
};

/// Engines that have met.
inline pair acquainted() {
    pair made;
    made.run_for(2s);
    return made;
}

/// Engines that have met, and then worked apart: a repair is under way, and engine 0 has asked for
/// what it lacks.
inline pair mid_life() {
    pair made;
    for (std::size_t node = 0; node < 2; ++node) work(made.both[node], node, 6);
    made.run_for(5s);
    for (std::size_t node = 0; node < 2; ++node) work(made.both[node], node, 12);
    made.run_for(1s, true);
    const auto asked = [](const sent& each) {
        const auto message = opened(each.bytes);
        return !message.empty() &&
               message.front() == static_cast<std::byte>(gossip::detail::kind::ask);
    };
    for (; made.now < start + 1min; made.now += 50ms) {
        for (engine& each : made.both) each.tick(made.now);
        for (int round = 0; round < 4; ++round) {
            const auto before = static_cast<std::ptrdiff_t>(made.said.size());
            made.speak(0);
            if (std::any_of(made.said.begin() + before, made.said.end(), asked)) return made;
            made.speak(1);
        }
    }
    throw std::logic_error("there is no repair");
}

/// Engines that have worked apart, and take each other's state for a large one. Each has begun to
/// send its state to the other, and all chunks so far are lost.
inline pair mid_transfer() {
    namespace inner = gossip::detail;
    pair made = acquainted();
    for (std::size_t node = 0; node < 2; ++node) {
        work(made.both[node], node, 5);
        made.both[node].update(&shared_state::tags, [&](auto& s, auto id) {
            return s.add(id, std::string(25'000 + node, 'x')); // more than a send window
        });
    }
    made.exchange(true);
    made.said.clear();
    for (std::size_t node = 0; node < 2; ++node) {
        auto& own = inner::engine_inspector::parts_of(made.both[node]).peers;
        own.record_of(*own.find(own.roster().live().front())).size_units = 1;
        auto& net = inner::engine_inspector::parts_of(made.both[1 - node]).peers.members.self.links;
        const auto digest = inner::encode_message(inner::digest_message{});
        made.both[node].receive(address_of(1 - node),
                                net.seal(*net.roster.at(address_of(node))[0], digest), made.now);
    }
    for (const std::size_t node : {0U, 1U, 0U})
        for (sent& each : take_outgoing(made.both[node])) {
            const auto message = opened(each.bytes);
            if (!message.empty() &&
                message.front() == static_cast<std::byte>(inner::kind::state_request))
                made.both[1 - node].receive(address_of(node), each.bytes, made.now);
            made.said.push_back(std::move(each));
        }
    for (engine& each : made.both)
        if (!inner::engine_inspector::parts_of(each).receiver.is_receiving())
            throw std::logic_error("there is no transfer");
    return made;
}

/// Engines that have worked apart. Engine 0 has begun its first sweep, and has sent nothing of it.
inline pair mid_sweep() {
    pair result = acquainted();
    for (std::size_t node = 0; node < 2; ++node)
        work(result.both[node], node, 4 + 14 * static_cast<std::uint32_t>(node));
    result.exchange(true);
    result.said.clear();
    auto& parts = gossip::detail::engine_inspector::parts_of(result.both[0]);
    parts.peers.schedule.sweeps.request_urgent(parts.peers.roster().live().front(),
                                               parts.peers.now());
    result.both[0].tick(result.now += 200ms);
    if (parts.sweeps.client.is_idle()) throw std::logic_error("there is no sweep");
    return result;
}

} // namespace fuzz
