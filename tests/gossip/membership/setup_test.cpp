// SPDX-License-Identifier: Apache-2.0
// Mistakes in the set-up of a cluster are reported, and a correct one raises no alarm.
// Has generated cases.
#include "../support/fleet.hpp"
#include "../support/seeds.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace setup_test {

using namespace gossip_test;
using fleet::engine;
using addresses = std::vector<std::string>;

/// Takes the engine's events.
addresses unreachable(engine& member, const std::string& reason) {
    addresses found;
    for (const gossip::event& each : take_events(member))
        if (each.kind == event_kind::member_unreachable && each.names == addresses{reason})
            found.push_back(each.address);
    return found;
}

TEST_CASE("a newcomer that stays alone reports each seed once, after 30 s") {
    fleet::network net = fleet::settled(2, 1);
    gossip::config config = fleet::config_of(2);
    SUBCASE("with a wrong secret") { config.secret.assign(32, std::byte{1}); }
    SUBCASE("with a wrong label") { config.cluster = "another"; }
    SUBCASE("with wrong ports") { config.seeds = {"m0:2", "m1:2"}; }
    SUBCASE("with an address that nobody reaches") { config.address = "nowhere"; }
    SUBCASE("on a path that outlasts a greeting") { net.set_faults({0, 0, 6s, 6s}); }
    net.add(member_address(2), engine(config, 2));
    net.run_for(29s);
    CHECK(unreachable(net.engine(2), "seed").empty());
    net.run_for(4s);
    CHECK(unreachable(net.engine(2), "seed") == config.seeds);
    net.run_for(10min);
    CHECK(unreachable(net.engine(2), "seed").empty());

    net.engine(2).set_seeds({config.seeds[0], "new:1"});
    net.run_for(1min);
    CHECK(unreachable(net.engine(2), "seed") == addresses{"new:1"});
}

TEST_CASE("members that all have the same address report the other seed") {
    fleet::network net = fleet::started(2, 1, [](gossip::config& config, std::size_t) {
        config.entropy[0] = static_cast<std::byte>(config.name.back());
    });
    for (const std::size_t node : up_to(2)) net.engine(node).set_address("0.0.0.0:7946");
    net.run_for(1min);
    CHECK(unreachable(net.engine(0), "seed") == addresses{member_address(1)});
}

TEST_CASE("a member never reports its own address as a silent seed, however it is spelled") {
    gossip::config config{
        .name = "anna", .incarnation = 1, .seeds = {"anna.example:1", "bert.example:1"}};
    config.trusts_transport = true;
    SUBCASE("without config.address") {}
    SUBCASE("with another spelling in it") { config.address = "10.0.0.1:1"; }
    engine member(config, 1);
    std::vector<std::byte> buffer(config.max_datagram);
    for (gossip::time_point now; now < gossip::time_point(1min); now += 100ms) {
        member.tick(now);
        while (const auto out = member.poll_outgoing(buffer))
            if (out->to == "anna.example:1")
                member.receive("10.0.0.1:1", std::span(buffer).first(out->size), now);
    }
    CHECK(unreachable(member, "seed") == addresses{"bert.example:1"});
}

TEST_CASE("a member reports no seed if it has met somebody, or waits to be admitted") {
    fleet::network net = fleet::settled(3, 1, [](gossip::config& config, std::size_t node) {
        config.confirm_joins = node == 0;
        config.seeds = {member_address(0), "dead:1"};
    });
    SUBCASE("while the seed runs") {}
    SUBCASE("after the seed has died") {
        for (const std::size_t node : up_to(3)) net.engine(0).admit(member_name(node), true);
        net.run_for(10s);
        net.stop(0);
    }
    net.run_for(5min);
    for (const std::size_t node : {1U, 2U}) CHECK(unreachable(net.engine(node), "seed").empty());
}

TEST_CASE("a member that has no room for a newcomer says so, at most once a minute") {
    const auto limit = [](gossip::config& config, std::size_t) { config.max_peers = 3; };
    fleet::network net = fleet::settled(4, 1, limit);
    CHECK(unreachable(net.engine(0), "max_peers").empty());
    net.add(member_address(4), engine(fleet::config_of(4), 4));
    net.run_for(50s);
    const auto events = take_events(net.engine(0));
    REQUIRE(events.size() == 1);
    CHECK(
        events[0] ==
        gossip::event{event_kind::member_unreachable, "", member_address(4), {}, 3, {"max_peers"}});
    net.run_for(1min);
    CHECK(unreachable(net.engine(0), "max_peers") == addresses{member_address(4)});
}

TEST_CASE("a lossy link is reported neither as a silent seed nor as a closed path") {
    for (const std::uint64_t seed : seeds(20)) {
        INFO("JOINERY_SEED=" << seed);
        fleet::network net = fleet::started(3, seed, [&](gossip::config& config, std::size_t) {
            config.max_datagram = seed % 2 == 0 ? 1400 : 400;
        });
        net.set_faults({300, 0, 10ms, 10ms});
        for (int second = 0; second < 120; ++second) {
            fleet::add(net, 0, std::string(3000, '.') + std::to_string(second));
            net.run_for(1s);
        }
        for (const std::size_t node : up_to(3)) {
            for (const gossip::event& each : take_events(net.engine(node))) {
                CHECK(each.names != addresses{"seed"});
                CHECK((each.kind != event_kind::path_limit || each.amount != 0));
            }
        }
    }
}

} // namespace setup_test
