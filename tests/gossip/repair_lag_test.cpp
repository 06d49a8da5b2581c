// SPDX-License-Identifier: Apache-2.0
#include "members.hpp"

#include <crdt/g_set.hpp>
#include <gossip/engine.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace repair_lag_test {

using namespace gossip_test;

namespace {

namespace crdt = joinery::crdt;

using state = crdt::g_set<std::uint64_t>;
using engine = gossip::engine<state>;
using network = testing::network<engine>;

constexpr std::size_t nodes = 5, last = nodes - 1;
constexpr std::uint64_t untold = 1'000'000;

engine made(std::size_t node, std::uint64_t incarnation) {
    gossip::config settings;
    settings.name = member_name(node);
    settings.address = member_address(node);
    settings.incarnation = incarnation;
    for (std::size_t other = 0; other < nodes; ++other)
        if (other != node) settings.seeds.push_back(member_address(other));
    return engine(settings, 10 * node + incarnation);
}

void add(network& net, std::size_t node, std::uint64_t value) {
    net.engine(node).update(
        [&](state& all, crdt::replica_id self) { return all.add(self, value); });
}

// A node dies right after an update and comes back with its disk: how long until all others have
// the update, if somebody writes each `gap`.
gossip::duration lag(std::uint64_t seed, gossip::duration gap) {
    network net(seed, {0, 0, 10ms, 200ms});
    for (std::size_t node = 0; node < nodes; ++node) net.add(member_address(node), made(node, 1));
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

} // namespace

TEST_CASE("what a restarted node alone has arrives as soon while others write (fault M11)") {
    gossip::duration still{0}, busy{0};
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {
        still += lag(seed, 1s);
        busy += lag(seed, 10ms);
    }
    MESSAGE("at rest " << std::chrono::duration<double>(still).count() / 6 << " s, busy "
                       << std::chrono::duration<double>(busy).count() / 6 << " s");
    CHECK(busy < 3 * still);
}

} // namespace repair_lag_test
