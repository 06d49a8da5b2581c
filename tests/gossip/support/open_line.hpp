// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "puppet.hpp"

#include <gossip/event.hpp>
#include <gossip/peer.hpp>
#include <gossip/random.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace gossip_test {

// Engines by address, puppets among them, and an outsider that has each datagram and can send what
// it likes, from and to any address.
template <class Engine>
class open_line {
public:
    using time_point = joinery::gossip::time_point;
    using duration = joinery::gossip::duration;
    struct datagram {
        std::string from, to;
        std::vector<std::byte> bytes;
    };

    explicit open_line(std::uint64_t seed) : chance(seed) {}

    joinery::gossip::random chance;
    std::map<std::string, Engine> engines;
    std::map<std::string, puppet> puppets;
    time_point now{std::chrono::hours(1)};

    std::uint64_t loss = 0; // per mille
    std::uint64_t doubles = 0;
    duration nearest = std::chrono::milliseconds(1);
    duration farthest = std::chrono::milliseconds(10);

    std::vector<datagram> seen; // the last that were sent, lost ones too
    std::size_t most_seen = 0;
    std::map<std::string, std::size_t> sent_to; // bytes of all engines
    std::function<void(const datagram&)> on_sent = [](const auto&) {};
    // Whether an engine has taken it in, and whether the line has brought it, not the outsider.
    std::function<void(const datagram&, bool taken, bool by_line)> on_arrived = [](const auto&,
                                                                                   bool, bool) {};

    void run_for(duration length) {
        for (const time_point end = now + length; now < end; now += grain) {
            while (!under_way_.empty() && under_way_.begin()->first <= now) {
                const datagram next = std::move(under_way_.begin()->second);
                under_way_.erase(under_way_.begin());
                hand_over(next, true);
            }
            serve(engines);
            serve(puppets);
        }
    }
    template <class Predicate>
    bool run_until(Predicate holds, duration longest) {
        for (const time_point end = now + longest; !holds(); run_for(10 * grain))
            if (now >= end) return false;
        return true;
    }
    // What was sent last, or before that.
    const datagram& latest(std::size_t back) const {
        return seen[(seen.size() + at_ - 1 - back % seen.size()) % seen.size()];
    }
    // Arrives at once, whoever has sent it.
    void hand_over(const datagram& next, bool by_line = false) {
        if (const auto at = engines.find(next.to); at != engines.end()) {
            const auto made = at->second.receive(next.from, next.bytes, now);
            on_arrived(next, made == joinery::gossip::receipt{}, by_line);
            drain(next.to, at->second);
        } else if (const auto other = puppets.find(next.to); other != puppets.end()) {
            other->second.receive(next.from, next.bytes, now);
            drain(next.to, other->second);
        }
    }

private:
    static constexpr duration grain = std::chrono::milliseconds(5);

    template <class Nodes>
    void serve(Nodes& nodes) {
        for (auto& [address, node] : nodes) {
            if (node.next_deadline() <= now) node.tick(now);
            drain(address, node);
        }
    }
    template <class Node>
    void drain(const std::string& from, Node& node) {
        buffer_.resize(65'536);
        while (const auto next = node.poll_outgoing(std::span(buffer_))) {
            const auto bytes = std::span(buffer_).first(next->size);
            if constexpr (std::is_same_v<Node, Engine>) sent_to[next->to] += bytes.size();
            datagram sent{from, next->to, {bytes.begin(), bytes.end()}};
            on_sent(sent);
            if (most_seen != 0) {
                if (seen.size() < most_seen)
                    seen.push_back(sent);
                else
                    seen[at_++ % most_seen] = sent;
            }
            if (chance.chance(loss, 1000)) continue;
            if (chance.chance(doubles, 1000)) under_way_.emplace(arrival(), sent);
            under_way_.emplace(arrival(), std::move(sent));
        }
    }
    time_point arrival() {
        const auto spread = static_cast<std::uint64_t>((farthest - nearest).count());
        return now + nearest + duration(chance.below(spread + 1));
    }

    std::multimap<time_point, datagram> under_way_;
    std::vector<std::byte> buffer_;
    std::size_t at_ = 0;
};

// An outsider sends again what it has seen: altered or not, early and late, to any of these nodes,
// from where it came, from one of them, or from an address where nobody has ever spoken. What it
// has sent.
template <class Engine>
typename open_line<Engine>::datagram send_again(open_line<Engine>& on,
                                                const std::vector<std::string>& nodes,
                                                const std::string& silent) {
    joinery::gossip::random& chance = on.chance;
    const auto any = [&](const auto& of) { return of[chance.below(of.size())]; };
    auto next = chance.chance(1, 2) ? any(on.seen) : on.latest(chance.below(12));
    if (on.puppets.contains(next.to) || chance.chance(1, 4)) next.to = any(nodes);
    if (chance.chance(1, 4)) next.from = any(nodes);
    if (chance.chance(1, 4)) next.from = silent;
    if (chance.chance(1, 4)) {
        const std::size_t at = chance.below(next.bytes.size());
        const auto other = any(on.seen).bytes;
        if (chance.chance(1, 3)) {
            next.bytes[at] ^= std::byte{1} << chance.below(8);
        } else {
            next.bytes.resize(at); // cut short, or with the end of another one
            if (chance.chance(1, 2) && at < other.size())
                next.bytes.insert(next.bytes.end(), other.begin() + static_cast<std::ptrdiff_t>(at),
                                  other.end());
        }
    }
    on.hand_over(next);
    return next;
}

} // namespace gossip_test
