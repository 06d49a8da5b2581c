// SPDX-License-Identifier: Apache-2.0
// When a bare engine says that it has caught up. durable/caught_up_test.cpp has the rule's cases.
#include "../support/fleet.hpp"

#include <crdt/g_set.hpp>
#include <gossip/presence.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace readiness_test {

using namespace gossip_test;
using fleet::engine;

/// Engines that ask to catch up.
struct cluster {
    fleet::network net{1, {0, 0, 10ms, 10ms}};
    std::size_t expect = 3;
    std::uint64_t starts = 0;

    engine& operator[](std::size_t node) { return net.engine(node); }
    engine make(std::size_t node) {
        gossip::config config = fleet::config_of(node);
        config.incarnation = ++starts;
        for (std::size_t seed = 2; seed < 6; ++seed) config.seeds.push_back(member_address(seed));
        engine started(config, starts);
        started.catch_up(expect);
        return started;
    }
    void add() { net.add(member_address(net.size()), make(net.size())); }
    void restart(std::size_t node) { net.restart(node, make(node)); }
    void write(std::size_t node, std::size_t count) {
        for (const std::size_t first = fleet::size_at(net, node); count > 0; --count)
            fleet::add(net, node, "element number " + std::to_string(first + count));
    }
    bool catches_up(std::size_t node, gossip::duration within = 10s) {
        return net.run_until([&] { return (*this)[node].caught_up(); }, within, 1ms);
    }
    void found(std::size_t elements) {
        for (int count = 0; count < 3; ++count) add();
        for (const std::size_t node : up_to(3)) REQUIRE(catches_up(node));
        write(0, elements);
        net.run_for(20s);
    }
    void cut_apart(std::size_t node, const std::vector<std::size_t>& others) {
        for (const std::size_t other : others) {
            net.cut(node, other);
            net.cut(other, node);
        }
    }
};

TEST_CASE("an engine that is told no size waits for its seeds, and reports once") {
    fleet::network net = fleet::started(3, 1);
    CHECK(!net.engine(0).caught_up());
    net.run_for(10s);
    CHECK(net.engine(0).caught_up());
    CHECK(count_of(take_events(net.engine(0)), event_kind::caught_up) == 1);
}

TEST_CASE("seeds that are set before the first tick are awaited too") {
    engine anna({.name = "anna", .incarnation = 1}, 1);
    CHECK(anna.caught_up());
    anna.set_seeds({"bert"});
    anna.tick({});
    CHECK(!anna.caught_up());
}

TEST_CASE("an engine that expects nobody else is caught up at once, and reports it") {
    cluster all{.expect = 1};
    all.add();
    CHECK(all[0].caught_up());
    all.net.run_for(10s);
    CHECK(count_of(take_events(all[0]), event_kind::caught_up) == 1);
}

TEST_CASE("a new cluster of engines waits for its last member") {
    cluster all;
    all.add();
    all.add();
    CHECK(!all.catches_up(0, 5min));
    all.add();
    for (const std::size_t node : up_to(3)) CHECK(all.catches_up(node));
}

TEST_CASE("engines that are killed in turn, each once the last has caught up, lose nothing") {
    cluster all;
    all.found(500);
    for (const std::size_t node : up_to(3)) {
        all.restart(node);
        CHECK(!all[node].caught_up());
        REQUIRE(all.catches_up(node, 1s));
        CHECK(all[node].state().size() == 500);
        CHECK(count_of(take_events(all[node]), event_kind::caught_up) == 1);
    }
}

TEST_CASE("empty engines wait while the member that has the state is out of reach") {
    cluster all;
    all.found(500);
    all.net.partition({{2}});
    all.restart(0);
    all.restart(1);
    all.write(0, 1); // an update is no stored state
    CHECK(!all.catches_up(1, 5min));
    all.net.heal();
    REQUIRE(all.catches_up(1, 30s));
    CHECK(all[1].state().size() >= 500);
}

TEST_CASE("the snapshot of an engine that never caught up does not pass for the cluster's state") {
    cluster all;
    all.found(500);
    all.net.partition({{2}});
    all.restart(0);
    all.write(0, 1);
    const auto partial = all[0].snapshot();
    all.restart(0);
    all[0].restore(partial, ++all.starts);
    all.restart(1);
    CHECK(!all.catches_up(1, 2min));
    CHECK(all[1].state().size() == 1);
    all.net.heal();
    REQUIRE(all.catches_up(1, 30s));
    CHECK(all[1].state().size() == 500);
}

TEST_CASE("an engine that has loaded a stored state is the source for empty ones") {
    cluster all;
    all.found(500);
    const engine stored = all[0];
    all.net.stop(2); // for good
    all.restart(1);
    engine loaded = all.make(0);
    SUBCASE("by restore") { loaded.restore(stored.snapshot(), 100); }
    SUBCASE("by merge_local") { loaded.merge_local(stored.state()); }
    SUBCASE("before it has asked") {
        loaded = engine(fleet::config_of(0), 100);
        loaded.restore(stored.snapshot(), 100);
        loaded.catch_up(3);
    }
    CHECK(!loaded.caught_up());
    all.net.restart(0, loaded);
    REQUIRE(all.catches_up(1));
    CHECK(all[1].state().size() == 500);
    CHECK(all.catches_up(0));
}

TEST_CASE("an engine catches up again after it has restored an older snapshot") {
    cluster all;
    all.found(10);
    const auto snapshot = all[1].snapshot();
    all.write(0, 490);
    all.net.run_for(10s);
    all[1].restore(snapshot, 100);
    CHECK(!all[1].caught_up());
    REQUIRE(all.catches_up(1));
    CHECK(all[1].state().size() == 500);
}

TEST_CASE("an engine without repair catches up with a state that no relay buffer holds") {
    fleet::network net = fleet::settled(2, 1, [](gossip::config& config, std::size_t) {
        config.repair = false;
        config.relay_bytes = 2000;
    });
    for (int count = 0; count < 300; ++count) {
        fleet::add(net, 0, "element number " + std::to_string(count));
        net.run_for(100ms);
    }
    net.run_for(1min);
    gossip::config config = fleet::config_of(2);
    config.repair = false;
    net.add(config.address, engine(config, 2));
    net.engine(2).catch_up(3);
    REQUIRE(net.run_until([&] { return net.engine(2).caught_up(); }, 10s));
    CHECK(fleet::size_at(net, 2) == 300);
}

TEST_CASE("empty members do not vouch for each other while one of them receives a state") {
    cluster all;
    all.found(3000);
    for (const std::size_t old : up_to(3)) all.net.lines().bandwidth(old, 5000, 2500);
    all.cut_apart(4, {0, 1, 2});
    all.cut_apart(5, {0, 1, 2, 3});
    for (int count = 0; count < 3; ++count) {
        all.add();
        all.net.run_for(500ms);
    }
    REQUIRE(all.catches_up(4, 5min));
    CHECK(all[4].state().size() == 3000);
}

TEST_CASE("a new cluster starts although one member never stops receiving another's state") {
    using numbers = joinery::crdt::g_set<std::string>;
    testing::network<gossip::engine<numbers>> net(1, {0, 0, 10ms, 10ms});
    for (const std::size_t node : up_to(2)) {
        net.add(member_address(node), gossip::engine<numbers>(fleet::config_of(node), node));
        net.engine(node).catch_up(2);
    }
    net.lines().bandwidth(0, 30'000, 15'000);
    const std::string padding(50, '.');
    std::uint64_t next = 1'000'000'000'000'000'000;
    for (int second = 0; second < 120 && !net.engine(0).caught_up(); ++second) {
        for (int count = 0; count < 1500; ++count) // more than the link carries
            net.engine(0).update([&](numbers& all, auto self) {
                return all.add(self, std::to_string(++next) + padding);
            });
        net.run_for(1s);
    }
    CHECK(net.engine(0).caught_up());
    CHECK(net.engine(1).statistics().state_transfers == 0);
}

struct chat {
    using field = gossip::presence<std::string, int>;
    BOOST_HANA_DEFINE_STRUCT(chat, (field, online));
    bool operator==(const chat&) const = default;
};

TEST_CASE("an engine that has caught up shows the presence entries of all members") {
    testing::network<gossip::engine<chat>> net(1, {0, 0, 10ms, 10ms});
    const auto add = [&](std::size_t node) {
        gossip::config config = fleet::config_of(node);
        config.seeds = {member_address(0)};
        gossip::engine<chat> member(config, node);
        member.catch_up(6);
        net.add(config.address, std::move(member));
    };
    for (const std::size_t node : up_to(6)) {
        add(node);
        net.engine(node).put(&chat::online, "lobby", 1);
    }
    net.run_for(10s);
    add(6);
    REQUIRE(net.run_until([&] { return net.engine(6).caught_up(); }, 1s, 1ms));
    CHECK(net.engine(6).present(&chat::online).size() == 6);
}

} // namespace readiness_test
