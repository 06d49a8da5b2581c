// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gossip/engine.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace gossip_test {

// Engines by address, and wires of which a test says how long they are and what passes.
template <class Engine>
class wires {
public:
    using time_point = joinery::gossip::time_point;
    using duration = joinery::gossip::duration;

    std::map<std::string, Engine> nodes;
    time_point now{std::chrono::hours(1)};
    std::function<duration(const std::string& from, const std::string& to)> delay =
        [](const auto&, const auto&) { return std::chrono::milliseconds(5); };
    std::function<bool(const std::string& from, const std::string& to, std::size_t bytes)> passes =
        [](const auto&, const auto&, std::size_t) { return true; };

    void run_for(duration length) {
        for (const time_point end = now + length; now < end; now += std::chrono::milliseconds(5)) {
            for (; !under_way_.empty() && under_way_.begin()->first <= now;
                 under_way_.erase(under_way_.begin())) {
                const message& each = under_way_.begin()->second;
                const auto to = nodes.find(each.to);
                if (to != nodes.end()) to->second.receive(each.from, each.bytes, now);
            }
            for (auto& [address, node] : nodes) {
                if (node.next_deadline() <= now) node.tick(now);
                take_from(address);
            }
        }
    }
    // What a node has to say leaves it.
    void take_from(const std::string& from) {
        std::vector<std::byte> buffer(65'536);
        while (const auto next = nodes.at(from).poll_outgoing(std::span(buffer)))
            if (passes(from, next->to, next->size))
                under_way_.emplace(
                    now + delay(from, next->to),
                    message{from,
                            next->to,
                            {buffer.begin(),
                             buffer.begin() + static_cast<std::ptrdiff_t>(next->size)}});
    }

private:
    struct message {
        std::string from, to;
        std::vector<std::byte> bytes;
    };
    std::multimap<time_point, message> under_way_;
};

} // namespace gossip_test
