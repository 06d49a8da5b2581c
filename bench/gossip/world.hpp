// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "clusters.hpp"
#include "spreading.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

// 40 zones lie evenly on a circle. A datagram takes 0.5 to 1 ms within a zone and up to 150 ms to
// the opposite one, and one in a hundred is lost.
namespace joinery::bench::gossiping {

inline const std::string world_row = "seconds to all, p99, world: N=1000, 40 zones, loss 1 %";

inline network world(std::size_t nodes, std::uint32_t zones) {
    network net(3, {10, 0, 500us, 1ms});
    for (std::uint32_t from = 0; from < zones; ++from)
        for (std::uint32_t to = 0; to < zones; ++to) {
            const std::uint32_t ahead = (zones + to - from) % zones;
            net.lines().distance(from, to,
                                 149'000us * std::min(ahead, zones - ahead) / (zones / 2));
        }
    for (std::size_t node = 0; node < nodes; ++node) {
        const auto zone = static_cast<std::uint32_t>(node % zones);
        gossip::config settings = config_of(node, nodes);
        settings.zone = 'z' + std::to_string(zone);
        net.lines().zone(net.add(name_of(node), watched(settings, 300'000 + node)), zone);
    }
    settle(net);
    return net;
}

inline void around_the_world(rows& into) {
    network net = world(1000, 40);
    const auto before = watched::all.copies;
    std::vector<double> times = rounds_of_many(net);
    for (double& each : times) each *= seconds(round);
    into.figure(world_row, "s", p99(times), {2, 1});
    into.plain("seconds to all, mean, world", "s", mean(times));
    into.plain("payload copies a node, world", "",
               static_cast<double>(watched::all.copies - before) /
                   static_cast<double>(times.size() * (net.size() - 1)));
}

} // namespace joinery::bench::gossiping
