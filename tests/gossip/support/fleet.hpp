// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "members.hpp"

#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

// Engines that share a set of strings on the simulated network, as operators run them.
namespace gossip_test::fleet {

using state = joinery::crdt::or_set<std::string>;
using engine = gossip::engine<state>;
using network = testing::network<engine>;
using adjustment = std::function<void(gossip::config&, std::size_t)>;

inline gossip::config config_of(std::size_t node) {
    gossip::config made{.incarnation = 1};
    made.name = member_name(node);
    made.address = member_address(node);
    made.seeds = {member_address(0), member_address(1)};
    return made;
}

inline network started(std::size_t nodes, std::uint64_t seed, const adjustment& adjust = {}) {
    network net(seed, {0, 0, 10ms, 10ms});
    for (std::size_t node = 0; node < nodes; ++node) {
        auto settings = config_of(node);
        if (adjust) adjust(settings, node);
        net.add(settings.address, engine(settings, 1000 * seed + node));
    }
    return net;
}
inline network settled(std::size_t nodes, std::uint64_t seed, const adjustment& adjust = {}) {
    network net = started(nodes, seed, adjust);
    net.run_for(15s);
    return net;
}

inline void add(network& net, std::size_t node, const std::string& text) {
    net.engine(node).update([&](state& all, auto self) { return all.add(self, text); });
}
inline std::size_t size_at(const network& net, std::size_t node) {
    return net.engine(node).state().size();
}

} // namespace gossip_test::fleet
