// SPDX-License-Identifier: Apache-2.0
#include "../support/fleet.hpp"
#include "../support/replica_cluster.hpp"
#include "../support/shop_replica.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace affiliation_test {

using namespace gossip_test;

namespace {

struct names {
    std::string own;
    std::string accepted = {};
};
void name_state(gossip::config& settings, const names& given) {
    settings.state_name = given.own;
    settings.accepted_state_name = given.accepted;
}
void label(gossip::config& settings, const names& given) {
    settings.cluster = given.own;
    settings.accepted_cluster = given.accepted;
}

// Whether two engines merge. It must not matter which of them knows of the other.
bool merge(void (*give)(gossip::config&, const names&), const names& a, const names& b) {
    std::size_t elements = 0;
    for (const std::size_t seed : {0U, 1U}) {
        auto net = fleet::started(2, 1, [&](gossip::config& settings, std::size_t node) {
            give(settings, node == 0 ? a : b);
            settings.seeds = {member_address(seed)};
        });
        fleet::add(net, 0, "a");
        fleet::add(net, 1, "b");
        net.run_for(10s);
        elements += fleet::size_at(net, 0) + fleet::size_at(net, 1);
    }
    CHECK((elements == 4 || elements == 8));
    return elements == 8;
}

struct store {
    BOOST_HANA_DEFINE_STRUCT(store, (joinery::crdt::g_counter, orders));
    static constexpr std::string_view schema_name = "store";
    static constexpr std::string_view accepted_schema_name = "shop";
    bool operator==(const store&) const = default;
};

// Connects n0 and n1 for ten seconds.
void connect(auto& first, auto& second) {
    std::array<std::byte, 2048> buffer{};
    for (gossip::time_point now{1h}; now < gossip::time_point{1h + 10s}; now += 50ms) {
        const auto step = [&](auto& from, const char* address, auto& to) {
            from.tick(now);
            while (const auto write = from.poll_store()) from.stored(write->id, 1);
            while (const auto sent = from.poll_outgoing(buffer))
                to.receive(address, std::span(buffer).first(sent->size), now);
        };
        step(first, "n0", second);
        step(second, "n1", first);
    }
}

} // namespace

TEST_CASE("states merge only if one has no name, or a name that the other accepts") {
    CHECK_FALSE(merge(name_state, {"shop"}, {"blog"}));
    CHECK_FALSE(merge(name_state, {"shop", "old"}, {"blog", "old"}));
    CHECK_FALSE(merge(name_state, {"shop", "struct"}, {"blog"}));
    CHECK(merge(name_state, {"shop"}, {"shop"}));
    CHECK(merge(name_state, {"shop"}, {"struct"}));
    CHECK(merge(name_state, {"shop"}, {"store", "shop"}));
    CHECK(merge(name_state, {""}, {"or_set"}));
    CHECK_FALSE(merge(name_state, {""}, {"g_set"}));
}

TEST_CASE("clusters merge only if one has a label that the other accepts") {
    CHECK_FALSE(merge(label, {"live"}, {"staging"}));
    CHECK_FALSE(merge(label, {"live", "joinery"}, {"staging", "joinery"}));
    CHECK(merge(label, {"live", "joinery"}, {"joinery"}));
    CHECK(merge(label, {"live", "joinery"}, {"joinery", "live"}));
    CHECK(merge(label, {"live", "joinery"}, {"live", "joinery"}));
    CHECK(merge(label, {"live", "live"}, {"live"}));
}

TEST_CASE("another service at a dead member's address is reported, and makes no majority") {
    replica_cluster<shop_replica> all;
    all.expect = 3;
    all.step = 50ms;
    all.add(3);
    all.run(5s);
    all.net.stop(1);
    all.seeds = {};
    all.configure = [](gossip::config& settings) { settings.state_name = "blog"; };
    all.restart_empty(2);
    const gossip::ticket written = order(all[0], 1);
    all.run(50s);
    CHECK_FALSE(all[0].acknowledged(written, gossip::by::majority_stored));
    CHECK(all[2].state() == shop_state{});
    CHECK(all[2].members().empty());
    CHECK(all.told(0, gossip::event_kind::schema_differs) == 1);
    CHECK(all.told(2, gossip::event_kind::schema_differs) == 1);
}

TEST_CASE("a renamed state opens its folder, and merges with members of the old name") {
    replica_cluster<shop_replica> all;
    all.seeds = {"n0", "n1"};
    all.add(2);
    order(all[1], 1);
    all.run(3s);
    gossip::identity who;
    who.name = who.address = "n1";
    who.entropy.fill(std::byte{7});
    who.stored = all.disks[1].records();
    gossip::replica<store> renamed(who);
    CHECK(renamed.state().orders.value() == 1);
    shop_replica old = all.start(0);
    order(old, 2);
    connect(old, renamed);
    CHECK(renamed.state().orders.value() == 2);
    CHECK_THROWS_AS(joinery::wire::decode<shop_state>(joinery::wire::encode(renamed.state())),
                    joinery::wire::decode_error);
}

TEST_CASE("repair goes on while the label and the secret are changed together") {
    const auto configure = [](gossip::config& settings, std::size_t round) {
        settings.relay_bytes = 100; // so that repair must bring the state
        settings.incarnation = round + 1;
        settings.secret = {round == 0 ? std::byte{1} : std::byte{2}};
        if (round != 0) label(settings, {"live", round == 1 ? "joinery" : ""});
        if (round == 1) settings.accepted_secrets = {{std::byte{1}}};
    };
    auto net = fleet::settled(4, 1, [&](auto& settings, auto) { configure(settings, 0); });
    for (int each = 0; each < 30; ++each, net.run_for(200ms))
        fleet::add(net, 0, std::to_string(each));
    for (const std::size_t round : {1U, 2U}) {
        for (std::size_t node = 0; node < 4; ++node) {
            net.run_for(5s);
            auto settings = fleet::config_of(node);
            configure(settings, round);
            net.restart(node, fleet::engine(settings, node));
            REQUIRE(net.run_until([&] { return fleet::size_at(net, node) == 30; }, 15s));
        }
    }
}

} // namespace affiliation_test
