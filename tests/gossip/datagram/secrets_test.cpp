// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/fleet.hpp"

#include <doctest/doctest.h>

#include <vector>

namespace secrets_test {

using namespace gossip_test;
using fleet::add;
using fleet::network;
using fleet::size_at;

namespace {

constexpr std::size_t nodes = 4;
constexpr std::byte old{1}, fresh{2};

// The first secret is its own. It relays next to nothing, so that repair must bring the state.
void give(gossip::config& settings, const std::vector<std::byte>& secrets) {
    settings.secret = {secrets.front()};
    for (std::size_t at = 1; at < secrets.size(); ++at)
        settings.accepted_secrets.push_back({secrets[at]});
    settings.relay_bytes = 100;
}

// Starts all nodes again without their states, one after the other.
void roll(network& net, const std::vector<std::byte>& secrets, std::uint64_t& lives) {
    const std::size_t size = size_at(net, 0);
    for (std::size_t node = 0; node < nodes; ++node) {
        auto settings = fleet::config_of(node);
        give(settings, secrets);
        settings.incarnation = ++lives;
        net.restart(node, fleet::engine(settings, lives));
        REQUIRE(net.run_until([&] { return size_at(net, node) == size; }, 15s));
        net.run_for(2s);
    }
}

} // namespace

TEST_CASE("repair goes on while the secret is changed (rule N3)") {
    for (const std::uint64_t seed : scenario_seeds()) {
        INFO("JOINERY_SEED=" << seed);
        network net = fleet::settled(nodes, seed, [](auto& each, auto) { give(each, {old}); });
        for (int each = 0; each < 50; ++each, net.run_for(20ms)) add(net, 0, std::to_string(each));
        net.run_for(10s);
        std::uint64_t lives = 100 * seed;
        if (seed % 2 == 0) roll(net, {old, fresh}, lives);
        roll(net, {fresh, old}, lives);
        roll(net, {fresh}, lives);
        CHECK(size_at(net, 0) == 50);
    }
}

TEST_CASE("members that accept each other's secret settle on one (rule N3)") {
    for (const std::uint64_t seed : scenario_seeds()) {
        INFO("JOINERY_SEED=" << seed);
        network net = fleet::settled(nodes, seed, [](auto& each, std::size_t node) {
            give(each, node % 2 == 0 ? std::vector{old, fresh} : std::vector{fresh, old});
        });
        net.run_for(15s);
        const auto troubles = [&] {
            std::uint64_t sum = 0;
            for (std::size_t node = 0; node < nodes; ++node) {
                const auto counts = net.engine(node).statistics();
                sum += counts.refused_malformed + counts.index_rebuilds;
            }
            return sum;
        };
        const std::uint64_t before = troubles();
        for (std::size_t each = 0; each < 30; ++each, net.run_for(1s))
            add(net, each % nodes, std::to_string(each));
        net.run_for(5s);
        CHECK(troubles() == before);
        for (std::size_t node = 1; node < nodes; ++node)
            CHECK(net.engine(node).root() == net.engine(0).root());
    }
}

} // namespace secrets_test
