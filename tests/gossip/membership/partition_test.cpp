// SPDX-License-Identifier: Apache-2.0
// How soon the sides of a partition give each other up and meet again, and what is no partition.
// Has generated cases.
#include "../support/members.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace partition_test {

using namespace gossip_test;

namespace {

bool agree_within(member_network& net, std::size_t first_nodes, gossip::duration limit) {
    return net.run_until([&] { return all_see(net, up_to(first_nodes)); }, limit, 500ms);
}

member_network settled(std::size_t nodes) {
    member_network net = members_of(nodes, 1, {0, 0, 1ms, 10ms});
    REQUIRE(agree_within(net, nodes, 60s));
    net.run_for(3s);
    drop_events(net);
    return net;
}

/// With neither a label nor a secret, unless `label` is given.
gossip::membership member_at(std::size_t node, const std::string& name,
                             const std::vector<std::size_t>& seeds, const char* label = nullptr) {
    gossip::membership_config config;
    config.name = name;
    config.address = member_address(node);
    if (label != nullptr) config.cluster = label;
    for (const std::size_t each : seeds) config.seeds.push_back(member_address(each));
    return {config, joinery::wire::fnv1a(name) + node + 100 * seeds.size()};
}

/// Members 0 to 3 have the seed 0, and members 4 and 5 the seed 4. Member 3 has just been killed.
member_network two_clusters(const char* label = nullptr) {
    member_network net(1, {0, 0, 1ms, 10ms});
    for (const std::size_t node : up_to(6))
        net.add(member_address(node),
                member_at(node, member_name(node), {node < 4 ? 0U : 4U}, label));
    net.run_for(10s);
    net.stop(3);
    return net;
}

std::size_t known_to(const member_network& net, std::size_t node) {
    return net.engine(node).live_count();
}

} // namespace

TEST_CASE("two clusters stay apart when a member of one gets the address of a killed member") {
    for (const gossip::duration later : {0s, 3s, 60s, 7200s}) {
        for (const std::uint32_t loss : {0U, 200U}) {
            INFO("after " << later / 1s << " s, with a loss of " << loss);
            member_network net = two_clusters();
            net.run_for(later);
            net.set_faults({loss, 0, 1ms, 10ms});
            net.restart(3, member_at(3, "other", {4}));
            net.run_for(300s);
            CHECK(net.engine(0).members().size() <= 3);
            CHECK(known_to(net, 0) == 2);
            CHECK(known_to(net, 3) == 2);
            CHECK(known_to(net, 4) == 2);
        }
    }
}

TEST_CASE("a new process at the address of a killed member joins if anything shows it belongs") {
    member_network net = two_clusters();
    net.run_for(60s);
    SUBCASE("it has the same name") { net.restart(3, member_at(3, member_name(3), {})); }
    SUBCASE("the cluster has a label") {
        net = two_clusters("shop");
        net.run_for(60s);
        net.restart(3, member_at(3, "other", {}, "shop"));
    }
    SUBCASE("it was kept out, and then greets a seed") {
        net.restart(3, member_at(3, "other", {}));
        net.run_for(60s);
        CHECK(known_to(net, 3) == 0);
        net.engine(3).set_seeds({member_address(0)});
    }
    SUBCASE("it was kept out, and then becomes a seed") {
        net.restart(3, member_at(3, "other", {}));
        net.run_for(60s);
        net.engine(1).set_seeds({member_address(3)});
    }
    SUBCASE("all have restarted under new names") {
        for (const std::size_t node : up_to(4)) {
            net.restart(node, member_at(node, "new" + member_name(node), {0}));
            net.run_for(15s);
        }
    }
    net.run_for(30s);
    for (const std::size_t node : up_to(4)) CHECK(known_to(net, node) == 3);
}

TEST_CASE("the small side of a partition soon sees only itself, whatever the cluster's size") {
    for (const std::size_t nodes : {10U, 30U}) {
        const member_network whole = settled(nodes);
        for (const std::size_t side : {1U, 2U}) {
            INFO(side << " of " << nodes);
            member_network net = whole;
            net.partition({up_to(side)});
            CHECK(agree_within(net, side, side == 1 ? 15s : 20s));
            CHECK(count_of(take_events(net.engine(0)), event_kind::member_down) == nodes - side);
            net.heal();
            CHECK(agree_within(net, nodes, 30s));
        }
    }
}

TEST_CASE("a member that seems cut off pings a sample first, and not all others") {
    member_network net = settled(60);
    net.partition({{0}});
    std::uint64_t burst = 0;
    for (int step = 0; step < 1000 && burst < 16; ++step) {
        const std::uint64_t before = net.datagrams_sent(0);
        net.run_for(10ms);
        burst = net.datagrams_sent(0) - before;
    }
    CHECK(burst >= 16);
    CHECK(burst < 30);
}

TEST_CASE("a member with a poor network does not give up the others together") {
    member_network net = settled(16);
    SUBCASE("it hears one datagram in five") { net.lines().ingress_loss(0, 800); }
    SUBCASE("it is cut off for eight seconds") {
        net.partition({{0}});
        net.run_for(8s);
        net.heal();
    }
    SUBCASE("it reaches most only through helpers") {
        net.partition({{0}});
        net.run_for(4s);
        net.heal();
        for (const std::size_t each : up_to(16, 7)) net.cut(each, 0);
        for (const std::size_t each : up_to(16, 7)) net.cut(0, each);
    }
    net.run_for(30s);
    CHECK(count_of(take_events(net.engine(0)), event_kind::member_down) <= 2);
}

TEST_CASE("nobody is declared dead while some members reach both sides of a partial partition") {
    for (const std::uint64_t seed : scenario_seeds(12)) {
        INFO("JOINERY_SEED=" << seed);
        member_network net = members_of(12, seed, {0, 0, 1ms, 5ms});
        REQUIRE(agree_within(net, 12, 60s));
        for (const std::size_t left : up_to(4))
            for (const std::size_t right : up_to(8, 4)) {
                net.cut(left, right);
                net.cut(right, left);
            }
        net.run_for(20min);
        std::size_t deaths = 0, suspicions = 0;
        for (const std::size_t each : up_to(12)) {
            const auto events = take_events(net.engine(each));
            deaths += count_of(events, event_kind::member_down);
            suspicions += count_of(events, event_kind::member_suspect);
        }
        CHECK(deaths == 0);
        CHECK(suspicions < 40);
    }
}

TEST_CASE("dead names do not delay the healing of a partition") {
    member_network net = settled(30);
    for (const std::size_t each : up_to(30, 4)) net.stop(each);
    REQUIRE(agree_within(net, 4, 200s));
    net.run_for(60s);
    SUBCASE("with seeds on both sides") {}
    SUBCASE("without seeds") {
        for (const std::size_t each : up_to(4)) net.engine(each).set_seeds({});
    }
    for (int count = 0; count < 4; ++count) {
        net.partition({{0, 1}});
        net.run_for(120s);
        REQUIRE(all_see(net, {0, 1}));
        net.heal();
        REQUIRE(agree_within(net, 4, 12s));
    }
}

TEST_CASE("two members that cannot meet each warn once, and nobody warns of a crashed one") {
    member_network net = settled(6);
    net.cut(3, 4);
    net.stop(5);
    net.restart(4, gossip::membership(member_config(4), 77));
    using addresses = std::vector<std::string>;
    const auto warnings = [&](std::size_t node) {
        addresses found;
        for (const auto& each : take_events(net.engine(node)))
            if (each.kind == event_kind::member_unreachable) found.push_back(each.address);
        return found;
    };
    net.run_for(70s);
    CHECK(warnings(3) == addresses{member_address(4)});
    CHECK(warnings(4) == addresses{member_address(3)});
    net.run_for(300s);
    net.heal();
    CHECK(agree_within(net, 5, 40s));
    for (const std::size_t each : up_to(5)) CHECK(warnings(each).empty());
}

} // namespace partition_test
