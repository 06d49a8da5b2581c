// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/seeds.hpp"

#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>
#include <testing/network.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

namespace waking_test {

namespace gossip = joinery::gossip;
using namespace std::chrono_literals;

namespace {

using engine = gossip::engine<joinery::crdt::or_set<std::string>>;

// A server and three laptops, each of which is open for two seconds in twenty minutes. In how many
// of 30 awakenings a note does not get up or down.
int missed(std::uint64_t seed, bool membership) {
    constexpr std::size_t size = 4;
    joinery::testing::network<engine> net(seed, {0, 0, 10ms, 30ms});
    for (std::size_t i = 0; i < size; ++i) {
        gossip::config settings{.incarnation = 1};
        settings.name = settings.address = "n" + std::to_string(i);
        settings.membership = membership;
        settings.seeds = {"n0"};
        net.add(settings.address, engine(settings, seed * size + i));
    }
    const auto connect = [&](std::size_t i, bool yes) {
        for (std::size_t other = 0; other < size; ++other)
            if (other != i) yes ? net.mend(other, i) : net.cut(other, i);
    };
    const auto note = [&](std::size_t i, const std::string& text) {
        net.engine(i).update([&](auto& notes, auto me) { return notes.add(me, text); });
    };
    net.run_for(10s);
    for (std::size_t i = 1; i < size; ++i) {
        connect(i, false);
        net.pause(i, 400s * static_cast<int>(i));
    }
    int count = 0;
    for (std::size_t turn = 0; turn < 30; ++turn) {
        const std::size_t i = 1 + turn % 3;
        const std::string down = "down" + std::to_string(turn), up = "up" + std::to_string(turn);
        note(0, down);
        net.run_for(turn == 0 ? 400s : 398s);
        connect(i, true);
        note(i, up);
        net.run_for(2s);
        if (!net.engine(0).state().contains(up) || !net.engine(i).state().contains(down)) ++count;
        connect(i, false);
        net.pause(i, 1198s);
    }
    return count;
}

} // namespace

TEST_CASE("a node that is awake for two seconds exchanges its updates each time") {
    for (const std::uint64_t seed : gossip_test::seeds(5)) {
        INFO("JOINERY_SEED=" << seed);
        CHECK(missed(seed, true) == 0);
        CHECK(missed(seed, false) == 0);
    }
}

} // namespace waking_test
