// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <crdt/g_set.hpp>
#include <gossip/engine.hpp>
#include <testing/network.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

// A scenario of a test and of bench/gossip.cpp.
namespace joinery::repair_lag {

using namespace std::chrono_literals;

using state = crdt::g_set<std::uint64_t>;
using engine = gossip::engine<state>;
using network = testing::network<engine>;

constexpr std::size_t nodes = 5, last = nodes - 1;
constexpr std::uint64_t untold = 1'000'000;

inline engine made(std::size_t node, std::uint64_t incarnation) {
    gossip::config settings;
    settings.name = std::to_string(node);
    settings.address = std::to_string(node);
    settings.incarnation = incarnation;
    for (std::size_t other = 0; other < nodes; ++other)
        if (other != node) settings.seeds.push_back(std::to_string(other));
    return engine(settings, 10 * node + incarnation);
}

inline void add(network& net, std::size_t node, std::uint64_t value) {
    net.engine(node).update(
        [&](state& all, crdt::replica_id self) { return all.add(self, value); });
}

// A node dies right after an update and comes back with its disk: how long until all others have
// the update, if somebody writes each `gap`.
inline gossip::duration lag(std::uint64_t seed, gossip::duration gap) {
    network net(seed, {0, 0, 10ms, 200ms});
    for (std::size_t node = 0; node < nodes; ++node) net.add(std::to_string(node), made(node, 1));
    gossip::random random(seed);
    std::uint64_t value = 0;
    const auto write = [&] {
        net.run_for(gap);
        if (gap < 1s) add(net, random.below(nodes), ++value);
    };
    while (net.now() < gossip::time_point{} + 10s) write();
    engine ill = std::as_const(net).engine(last);
    ill.update([&](state& all, crdt::replica_id self) { return all.add(self, untold); });
    engine back = made(last, 2);
    back.restore(ill.snapshot(), 2);
    net.restart(last, std::move(back));
    const auto start = net.now();
    const auto all_have = [&] {
        for (std::size_t node = 0; node < nodes; ++node)
            if (!std::as_const(net).engine(node).state().contains(untold)) return false;
        return true;
    };
    while (!all_have() && net.now() < start + 60s) {
        if (gap < 1s)
            write();
        else
            net.run_for(10ms);
    }
    return net.now() - start;
}

// The time of a repair while 100 updates a second go on, over its time at rest.
inline double busy_over_still(std::uint64_t seeds) {
    std::chrono::duration<double> still{0}, busy{0};
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        still += lag(seed, 1s);
        busy += lag(seed, 10ms);
    }
    return busy / still;
}

} // namespace joinery::repair_lag
