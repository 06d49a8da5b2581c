// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Engines that are given only a name and seeds lose nothing, and admit no stranger.
#include "../support/fleet.hpp"
#include "../support/seeds.hpp"

#include <gossip/error.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

namespace defaults_test {

using namespace gossip_test;
using fleet::engine;

namespace {

gossip::config plain_config(std::size_t node, std::size_t seeds) {
    gossip::config config{.name = member_name(node)};
    for (const std::size_t each : up_to(seeds)) config.seeds.push_back(member_address(each));
    return config;
}
fleet::network plain_cluster(std::size_t size) {
    fleet::network net(1);
    for (const std::size_t node : up_to(size))
        net.add(member_address(node), engine(plain_config(node, size)));
    net.run_for(5s);
    return net;
}
std::vector<std::byte> first_datagram(engine of) {
    of.tick({});
    std::vector<std::byte> buffer(1400);
    buffer.resize(of.poll_outgoing(buffer).value_or(gossip::outgoing{}).size);
    REQUIRE(!buffer.empty());
    return buffer;
}

} // namespace

TEST_CASE("an engine that restarts with the default incarnation loses no write") {
    fleet::network net = plain_cluster(2);
    for (const std::string item : {"milk", "eggs", "tea"}) {
        net.restart(0, engine(plain_config(0, 2), /*seed=*/1));
        fleet::add(net, 0, item);
        net.run_for(15s);
    }
    CHECK(fleet::size_at(net, 1) == 3);
    CHECK(engine(plain_config(0, 2)).self() != engine(plain_config(0, 2)).self());
}

TEST_CASE("a snapshot is restored under a new id, unless the program gives the incarnation") {
    engine anna({.name = "anna", .incarnation = 1}, 1);
    const auto first = anna.self();
    const auto snapshot = anna.snapshot();
    std::set ids{first};
    for (engine copy : {anna, anna}) {
        copy.restore(snapshot);
        CHECK(ids.insert(copy.self()).second);
    }
    anna.restore(snapshot, 1);
    CHECK(anna.self() == first);
}

TEST_CASE("an incarnation with a seed, or entropy, gives the same bytes in each run") {
    gossip::config config = plain_config(0, 2);
    CHECK(first_datagram(engine(config, 1)) != first_datagram(engine(config, 1)));
    config.incarnation = 1;
    CHECK(first_datagram(engine(config, 1)) == first_datagram(engine(config, 1)));
    CHECK(first_datagram(engine(config)) != first_datagram(engine(config))); // as under a lease
    config.incarnation = 0;
    config.entropy.fill(std::byte{7});
    CHECK(first_datagram(engine(config)) == first_datagram(engine(config)));
    CHECK(engine(config).self() == engine(config).self());
}

TEST_CASE("a rolling restart that waits for caught_up loses nothing without a call of catch_up") {
    fleet::network net = plain_cluster(3);
    for (int item = 0; item < 100; ++item) fleet::add(net, 0, std::to_string(item));
    net.run_for(3s);
    for (const std::size_t node : up_to(3)) {
        net.restart(node, engine(plain_config(node, 3)));
        REQUIRE(net.run_until([&] { return net.engine(node).caught_up(); }, 30s, 1ms));
    }
    for (const std::size_t node : up_to(3)) CHECK(fleet::size_at(net, node) == 100);
}

TEST_CASE("without a secret, a stranger on another machine neither reads nor joins") {
    const auto has_leaked = [](const std::string& address, const gossip::config& owner) {
        fleet::network net(1);
        net.add("owner", engine(owner));
        gossip::config stranger{.name = "stranger", .secret = owner.secret, .seeds = {"owner"}};
        net.add(address, engine(stranger));
        fleet::add(net, 0, "private");
        net.run_for(3s);
        return fleet::size_at(net, 1) != 0 || net.engine(0).live_count() != 0;
    };
    for (const std::string remote :
         {"192.0.2.1:7001", "192.0.2.1", "udp://192.0.2.1:7001", "128.0.0.1:1", "[2001:db8::1]:7",
          "2001:db8::1", "[::ffff:192.0.2.1]:7", "::ffff:192.0.2.1:7", "[fe80::1%eth0]:7",
          "[::10]:7", "/2001:db8:0:0:0:0:0:1:7", "/192.0.2.1:7"}) {
        CAPTURE(remote);
        CHECK(!has_leaked(remote, {.name = "owner"}));
    }
    for (const std::string local :
         {"127.0.0.1:7001", "127.1.2.3", "[::1]:7", "::1", "::1:7001", "[::ffff:127.0.0.1]:7",
          "[0:0:0:0:0:0:0:1]:7", "localhost:7", "bert", "17", "1.2.3", "rack::node",
          "00:11:22:aa:bb:cc", "/tmp/socket"}) {
        CAPTURE(local);
        CHECK(has_leaked(local, {.name = "owner"}));
    }
    CHECK(has_leaked("192.0.2.1:7001", {.name = "owner", .secret = {std::byte{1}}}));
    CHECK(has_leaked("192.0.2.1:7001", {.name = "owner", .trusts_transport = true}));
}

TEST_CASE("without a secret, an address on another machine is refused with its cause") {
    const std::string remote = "192.0.2.1:7001";
    CHECK_THROWS_WITH_AS(engine({.name = "anna", .seeds = {remote}}),
                         doctest::Contains("192.0.2.1:7001 is beyond the loopback"),
                         std::invalid_argument);
    CHECK_THROWS_AS(engine({.name = "anna", .address = remote}), std::invalid_argument);
    gossip::membership_config alone = member_config(0);
    alone.seeds = {remote};
    CHECK_THROWS_AS(gossip::membership{alone}, std::invalid_argument);

    engine anna({.name = "anna"});
    CHECK_THROWS_AS(anna.set_seeds({remote}), std::invalid_argument);
    const auto hello = first_datagram(engine({.name = "bert", .seeds = {"anna"}}));
    CHECK(anna.receive(remote, hello, {}).status == gossip::receipt_status::no_secret);
    CHECK(anna.statistics().refused_foreign == 1);
}

TEST_CASE("an engine replicates a value above a megabyte") {
    fleet::network net = plain_cluster(2);
    fleet::add(net, 0, std::string(1'100'000, 'x'));
    CHECK(net.run_until([&] { return fleet::size_at(net, 1) == 1; }, 20s));
}

TEST_CASE("an update throws for a value that can never leave, and its other changes are spread") {
    fleet::network net = fleet::settled(2, 1, [](auto& its, auto) { its.max_blob = 2000; });
    const auto add_all = [&](const std::vector<std::string>& items) {
        net.engine(0).update([&](auto& change) {
            for (const std::string& each : items)
                change([&](auto& all, auto self) { return all.add(self, each); });
        });
    };
    add_all({std::string(1500, 'a'), std::string(1500, 'b')});
    CHECK_THROWS_AS(add_all({"c", std::string(5000, 'd')}), gossip::value_too_large);
    net.run_for(10s);
    CHECK(fleet::size_at(net, 1) == 3);
}

// The seed decides each start's entropy, so that a schedule can be repeated. All else is default.
TEST_CASE("members that are killed or stopped in turn, amid writes and loss, lose nothing") {
    for (const std::uint64_t seed : seed_range(40)) {
        CAPTURE(seed);
        gossip::random chance(seed);
        const std::size_t size = 2 + chance.below(3);
        const auto start = [&](std::size_t node) {
            gossip::config config = plain_config(node, size);
            for (std::byte& each : config.entropy) each = static_cast<std::byte>(chance.next());
            return engine(config);
        };
        fleet::network net(seed, {static_cast<std::uint32_t>(chance.below(200)), 0, 1ms, 30ms});
        for (const std::size_t node : up_to(size)) net.add(member_address(node), start(node));

        std::size_t written = 0;
        for (int round = 0; round < 6; ++round) {
            const std::size_t node = chance.below(size);
            const std::size_t other = (node + 1) % size;
            for (std::uint64_t count = chance.below(20); count > 0; --count)
                fleet::add(net, chance.below(size), std::to_string(written++));

            // A kill takes the writes with it that only this member has.
            if (chance.chance(1, 2)) {
                const auto is_shared = [&] { return fleet::size_at(net, other) == written; };
                REQUIRE(net.run_until(is_shared, 60s, 1ms));
            } else {
                net.engine(node).leave(60s);
                const auto has_left = [&] {
                    return count_of(take_events(net.engine(node)), event_kind::handed_over) != 0;
                };
                REQUIRE(net.run_until(has_left, 61s, 1ms));
            }
            net.restart(node, start(node));
            fleet::add(net, node, std::to_string(written++));
            REQUIRE(net.run_until([&] { return net.engine(node).caught_up(); }, 120s, 1ms));
        }
        for (const std::size_t node : up_to(size))
            CHECK(net.run_until([&] { return fleet::size_at(net, node) == written; }, 60s));
    }
}

} // namespace defaults_test
