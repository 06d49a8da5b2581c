// SPDX-License-Identifier: Apache-2.0
// When a replica says that it has caught up, and how soon others confirm its updates.
#include "../support/replica_cluster.hpp"
#include "../support/shop_replica.hpp"

#include <gossip/detail/shared/stored_replica.hpp>
#include <gossip/prometheus.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace caught_up_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using gossip::by;
using gossip::event_kind;
using gossip_test::order;
using gossip_test::shop_state;
using namespace std::chrono_literals;

namespace {

struct cluster : gossip_test::replica_cluster<gossip_test::shop_replica> {
    using replica_cluster::replica_cluster;
    std::uint32_t orders = 0;

    void write(std::size_t i, int count = 1) {
        for (; count > 0; --count) order((*this)[i], ++orders);
    }
    bool catches_up(std::size_t i, ms within = 30s) {
        return run_until([&] { return (*this)[i].caught_up(); }, within);
    }
    void found(std::size_t expected) {
        expect = expected;
        add(3);
        for (std::size_t i = 0; i < 3; ++i) REQUIRE(catches_up(i, 10s));
    }
};

} // namespace

TEST_CASE("a replica that awaits nobody else is caught up") {
    cluster all;
    SUBCASE("no seeds") { all.seeds = {}; }
    SUBCASE("itself as a seed") { all.seeds = {"n0"}; }
    SUBCASE("a cluster of one") { all.expect = 1; }
    all.add(1);
    CHECK(all[0].caught_up());
}

TEST_CASE("without an expected size, a member that has not met its seeds is no majority") {
    cluster all;
    all.seeds = {"n0", "n1"};
    SUBCASE("on a new disk") { all.add(1); }
    SUBCASE("on a disk that has only run alone") {
        all.expect = 1;
        all.add(1);
        all.write(0);
        all.run(1s);
        all.expect = 0;
        all.restart(0);
    }
    all.write(0);
    const auto reaches = [&](by level) {
        return all.run_until([&] { return all[0].acknowledged(all[0].latest(), level); }, 5s);
    };
    CHECK(reaches(by::here));
    CHECK_FALSE(reaches(by::majority));
    CHECK_FALSE(reaches(by::majority_stored));
    all.add(1);
    CHECK(reaches(by::majority_stored));
}

TEST_CASE("replicas whose identities have no entropy lose no write with a replaced disk") {
    cluster all;
    all.gives_entropy = false;
    all.found(3);
    for (int life = 0; life < 3; ++life) {
        all.write(0, 2);
        all.run(1s);
        all.restart_empty(0);
    }
    all.run(5s);
    CHECK(static_cast<std::uint64_t>(all[0].state().orders.value()) == all.orders);
}

TEST_CASE("a cluster that starts all at once catches up, new or from its disks") {
    for (const std::size_t expect : {0U, 3U}) {
        cluster all;
        all.step = 50ms;
        all.each_step = [&] { all.write(all.orders % 2); };
        all.found(expect);
        CHECK(all.told(0, event_kind::caught_up) == 1);
        // A disk has caught up only once it holds the state with which its replica did.
        for (const auto& each : all.disks)
            REQUIRE(all.run_until([&] { return !each.disk.contains("replica-joining"); }, 1s));
        all.net.stop(2); // for good
        all.restart(0);
        all.restart(1);
        CHECK(!all[0].caught_up());
        CHECK(all.catches_up(0));
        CHECK(all.catches_up(1));
    }
}

// The host lingers for a second. Pulls and the surveys of both sides compete with the repair.
TEST_CASE("what only a restarted replica has reaches a new one within four intervals") {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        CAPTURE(seed);
        cluster all(seed);
        all.expect = 2;
        all.seeds = {"n0", "n1"};
        joinery::testing::faults jitter;
        jitter.delay_min = 1ms;
        jitter.delay_max = seed % 2 == 0 ? 1ms : 5ms;
        all.net.set_faults(jitter);
        all.add(1);
        all.write(0);
        all.run(100ms);
        all.restart(0);
        all.add(1);
        all.write(0);
        all.write(1);
        CHECK(all.run_until([&] { return all[0].state() == all[1].state(); }, 800ms));
    }
}

TEST_CASE("without an expected size a new cluster stops waiting for a silent seed") {
    cluster all;
    all.step = 200ms;
    all.add(2);
    CHECK(!all.catches_up(0, 50s));
    CHECK(all.catches_up(0));
}

TEST_CASE("empty replicas are no witnesses while a full one is out of reach") {
    for (const std::size_t expect : {0U, 3U}) {
        cluster all;
        all.step = 100ms;
        all.found(expect);
        all.write(2, 20);
        all.run(1s);
        all.net.partition({{0}, {1}, {2}});
        all.restart_empty(0);
        all.restart_empty(1);
        CHECK(!all.catches_up(0, 100s));
        all.net.heal();
        all.net.partition({{2}});
        all.write(1);
        CHECK(!all.catches_up(0, expect == 0 ? 40s : 100s));
        CHECK(all[0].live_count() == 1);
        all.net.heal();
        CHECK(all.catches_up(0));
        CHECK(crdt::leq(all[2].state().names, all[0].state().names));
        all.net.partition({{0}});
        all.run(20s);
        CHECK(all[0].caught_up());
    }
}

TEST_CASE("a new disk is not ready from a stale member while the holder of a write is down") {
    for (const std::size_t expect : {0U, 3U}) {
        cluster all;
        all.step = 50ms;
        all.found(expect);
        all.write(0);
        all.run(1s);
        all.net.stop(2);
        all.write(0, 19);
        const auto is_stored = [&] {
            return all[0].acknowledged(all[0].latest(), by::majority_stored);
        };
        REQUIRE(all.run_until(is_stored, 5s));
        all.net.stop(1);
        all.restart_empty(0);
        all.restart(2);
        CHECK(!all.catches_up(0, expect == 0 ? 40s : 100s));
        all.net.set_faults({.delay_min = 60ms, .delay_max = 100ms});
        all.step = 10ms;
        all.restart(1);
        REQUIRE(all.catches_up(0));
        CHECK(all[0].state().orders.value() == 20);
    }
}

TEST_CASE("a disk that never caught up counts as empty, and so does its backup") {
    cluster all;
    all.step = 100ms;
    all.found(3);
    all.write(2, 20);
    all.run(1s);
    all.net.partition({{2}});
    all.restart_empty(0);
    all.restart_empty(1);
    all.write(1);
    all.run(1s);
    SUBCASE("the disk") {}
    SUBCASE("its backup") {
        all.disks[1].restore(gossip::stored_replica<shop_state>(all.disks[1].records()).backup());
    }
    all.restart(1);
    REQUIRE(all[1].state() != shop_state{});
    CHECK(!all.catches_up(1, 10s));
    CHECK(!all[0].caught_up());
    all.net.heal();
    CHECK(all.catches_up(1));
    CHECK(crdt::leq(all[2].state().names, all[1].state().names));
}

TEST_CASE("a new cluster starts although its members have written and restarted before") {
    cluster all;
    all.step = 100ms;
    all.expect = 3;
    all.add(3);
    all.net.partition({{0}, {1}, {2}});
    for (std::size_t i = 0; i < 3; ++i) all.write(i);
    all.run(1s);
    for (std::size_t i = 0; i < 3; ++i) all.restart(i);
    all.net.heal();
    for (std::size_t i = 0; i < 3; ++i) CHECK(all.catches_up(i, 5s));
}

TEST_CASE("after each write, the disk of a new member is empty, marked as joining, or complete") {
    cluster all;
    all.found(3);
    all.write(0, 20);
    all.run(1s);
    shop_state when_ready;
    all.net.observe([&](std::size_t i, auto& each) {
        if (i == 2 && each.caught_up() && when_ready == shop_state{}) when_ready = each.state();
    });
    auto& disk = all.disks[2];
    for (int start = 0; start < 8; ++start) {
        all.restart_empty(2);
        when_ready = {};
        all.write(2);
        for (int step = 0; step < 40; ++step) {
            disk.full = step < 20 && all.chance.chance(1, 4);
            disk.clock_ns += 10'000'000;
            disk.sync(all[2], all.chance, 1);
            all.net.run_for(start % 2 == 0 ? 100ms : step * 5ms);
            if (disk.disk.contains("replica-joining")) continue;
            const gossip::stored_replica<shop_state> found(disk.records());
            if (found.state() == shop_state{}) continue;
            REQUIRE(all[2].caught_up());
            REQUIRE(crdt::leq(when_ready, found.state()));
        }
        CHECK(!disk.disk.contains("replica-joining"));
    }
}

TEST_CASE("under constant writes a replica catches up, and not before it has all") {
    for (std::uint64_t seed = 1; seed <= 4; ++seed) {
        CAPTURE(seed);
        cluster all(seed);
        all.step = 40ms;
        all.found(3);
        all.write(0, 50);
        all.run(1s);
        all.net.stop(2);
        all.write(0, 200);
        all.run(2s);
        // Now nobody relays those updates: only repair brings them.
        all.restart(0);
        all.restart(1);
        REQUIRE((all.catches_up(0) && all.catches_up(1)));
        if (seed <= 2) all.net.stop(1); // the witness is the only one to repair with
        joinery::testing::faults lossy;
        lossy.delay_min = lossy.delay_max = 50ms; // some write is always on its way
        lossy.loss = seed > 2 ? 100 : 0;
        all.net.set_faults(lossy);
        const shop_state before = all[0].state();
        bool was_equal = false;
        all.each_step = [&] {
            was_equal = was_equal || all[2].root() == all[0].root();
            for (std::size_t i = 0; i < 3; ++i)
                if (all.net.running(i))
                    all[i].update(&shop_state::orders,
                                  [](auto& orders, auto me) { return orders.increment(me); });
        };
        seed % 2 == 0 ? all.restart(2) : all.restart_empty(2);
        CHECK(all.catches_up(2));
        CHECK(!was_equal);
        CHECK(crdt::leq(before.names, all[2].state().names));
        CHECK(before.open.elements() == all[2].state().open.elements());
    }
}

TEST_CASE("a majority confirms within some round trips, whatever the size") {
    cluster all;
    all.found(3);
    std::uint32_t key = 0;
    const auto put = [&](std::size_t bytes) {
        const auto stamp = all[0].next_stamp(1'700'000'000'000);
        return all[0].update(&shop_state::names, [&](auto& names, auto me) {
            return names.put(me, stamp, ++key, std::string(bytes, 'x'));
        });
    };
    // One datagram, more than are pushed at once, and one value of many datagrams.
    const std::pair<int, std::size_t> loads[] = {{1, 10}, {1, 200}, {90, 1000}, {1, 30'000}};
    for (const by whom : {by::another, by::majority, by::majority_stored})
        for (const auto& load : loads) {
            CAPTURE(load.second);
            all.step = 50ms;
            all.run(450ms); // the budget of payload is renewed
            all.step = 1ms;
            gossip::ticket made;
            for (int n = 0; n < load.first; ++n) made = put(load.second);
            CHECK(all.run_until([&] { return all[0].acknowledged(made, whom); }, 12ms));
        }
}

TEST_CASE("a replica that waits long for a majority says so once, and counts its troubles") {
    cluster all;
    all.step = 100ms;
    all.found(3);
    const auto has = [&](const std::string& sample) {
        return gossip::to_prometheus(all[0].statistics(), "n0")
                   .find("\njoinery_gossip_replica_" + sample + "\n") != std::string::npos;
    };
    all.net.partition({{0}});
    const auto made = order(all[0], 1);
    const auto confirmed = [&] { return all[0].acknowledged(made, by::majority); };
    all.run_until(confirmed, 4s);
    CHECK(all.told(0, event_kind::majority_overdue) == 0);
    all.run_until(confirmed, 20s);
    CHECK(all.told(0, event_kind::majority_overdue) == 1);
    CHECK(has("majority_overdue{node=\"n0\"} 1"));
    all.net.heal();
    CHECK(all.run_until(confirmed, 30s));
    CHECK(has("majority_overdue{node=\"n0\"} 0"));
    CHECK(has("caught_up{node=\"n0\"} 1"));

    all.run(1s);
    all.disks[0].full = true;
    all.write(0, 2);
    all.run(1s);
    CHECK(has("store_failing{node=\"n0\"} 1"));
    CHECK(has("unstored_entries{node=\"n0\"} 2"));
    CHECK(!has("store_failures_total{node=\"n0\"} 0"));
    CHECK(gossip::to_prometheus(gossip::statistics{}, "n0").find("_replica_") == std::string::npos);
}

} // namespace caught_up_test
