// SPDX-License-Identifier: Apache-2.0
#include "../support/replica_store.hpp"

#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>
#include <gossip/detail/durable/confirmation.hpp>
#include <gossip/detail/durable/recovery.hpp>
#include <gossip/replica.hpp>
#include <testing/network.hpp>

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>

namespace stored_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using gossip::by;
using namespace std::chrono_literals;

namespace {

struct cart {
    BOOST_HANA_DEFINE_STRUCT(cart, (crdt::or_set<std::string>, items));
    static constexpr std::string_view schema_name = "cart";
    bool operator==(const cart&) const = default;
};
struct newer_cart {
    BOOST_HANA_DEFINE_STRUCT(newer_cart, (crdt::or_set<std::string>, items),
                             (crdt::or_set<std::string>, wishes));
    static constexpr std::string_view schema_name = "cart";
    bool operator==(const newer_cart&) const = default;
};
using replica = gossip::replica<cart>;

// Replicas with disks that sync every 10 ms.
struct cluster {
    std::size_t expect;
    gossip::config settings;
    std::deque<gossip_test::simulated_store> disks;
    joinery::testing::network<replica> net{1};
    gossip::random chance{1};
    std::uint64_t starts = 0;

    cluster(std::size_t size, std::size_t expected, gossip::config given = {})
        : expect(expected), settings(std::move(given)) {
        while (disks.size() < size) join();
        run(5s);
    }
    static std::string name_of(std::size_t i) { return "n" + std::to_string(i); }
    replica start(std::size_t i) {
        gossip::identity who;
        who.name = who.address = name_of(i);
        who.seeds = {"n0", "n1"};
        who.expect = expect;
        for (auto& each : who.entropy) each = static_cast<std::byte>(chance.next());
        who.started_ms = 1'700'000'000'000 + ++starts;
        who.stored = disks[i].records();
        auto its = gossip::config_of(who);
        its.dissemination = settings.dissemination;
        return {who, its};
    }
    std::size_t join() {
        disks.emplace_back();
        net.add(name_of(disks.size() - 1), start(disks.size() - 1));
        return disks.size() - 1;
    }
    void restart(std::size_t i) {
        disks[i].crash(chance);
        net.restart(i, start(i));
    }
    void leave(std::size_t i) {
        net.engine(i).leave();
        run(1s);
        net.stop(i);
    }
    void run(std::chrono::milliseconds length) {
        for (auto passed = 0ms; passed < length; passed += 10ms) {
            for (std::size_t i = 0; i < disks.size(); ++i) {
                disks[i].clock_ns += 10'000'000;
                if (net.running(i)) disks[i].sync(net.engine(i), chance);
            }
            net.run_for(10ms);
        }
    }
    gossip::ticket add(const std::string& item) {
        return net.engine(0).update(&cart::items,
                                    [&](auto& items, auto me) { return items.add(me, item); });
    }
    bool reaches(gossip::ticket of, by whom, std::chrono::milliseconds within = 10s) {
        for (; within > 0ms && !net.engine(0).acknowledged(of, whom); within -= 10ms) run(10ms);
        return net.engine(0).acknowledged(of, whom);
    }
    cart on_disk(std::size_t i) { return start(i).state(); }
    std::size_t bytes_on_disk(std::size_t i) {
        std::size_t all = 0;
        for (const auto& [name, file] : disks[i].disk) all += file.bytes.size();
        return all;
    }
};

} // namespace

TEST_CASE("peers store an update within a second, at a cost that follows the delta") {
    cluster all(3, 3);
    for (int n = 0; n < 200; ++n) all.add("item " + std::to_string(n));
    all.run(3s);
    const auto snapshot = all.disks[1].disk.at("replica").born;
    const std::size_t before = all.bytes_on_disk(1);
    all.add("milk");
    all.run(1s);
    CHECK(all.on_disk(1).items.contains("milk"));
    CHECK(all.on_disk(2) == all.net.engine(0).state());
    CHECK(all.disks[1].disk.at("replica").born == snapshot);
    CHECK(all.bytes_on_disk(1) - before < 100);
}

TEST_CASE("what repair brings is stored too, removals and contexts included") {
    gossip::config repair_alone;
    repair_alone.dissemination = false;
    cluster all(3, 3, repair_alone);
    all.add("kept");
    all.add("removed");
    all.run(10s);
    all.add("never seen");
    for (const char* item : {"removed", "never seen"})
        all.net.engine(0).update(&cart::items,
                                 [&](auto& items, auto me) { return items.remove(me, item); });
    all.run(20s);
    CHECK(all.on_disk(1) == all.net.engine(0).state());
    CHECK(all.on_disk(2) == all.net.engine(0).state());
}

TEST_CASE("without `expect`, members that have left do not count") {
    cluster all(2, 0);
    SUBCASE("the writer has heard their goodbye") {}
    SUBCASE("the writer was down") {
        for (int pod = 0; pod < 3; ++pod) all.join();
        all.run(5s);
        all.net.stop(0);
        for (std::size_t pod = 2; pod < 5; ++pod) all.leave(pod);
        all.restart(0);
    }
    for (int pod = 0; pod < 4; ++pod) {
        const std::size_t i = all.join();
        all.run(3s);
        all.leave(i);
    }
    CHECK(all.reaches(all.add("milk"), by::majority));
    all.restart(0);
    CHECK(all.reaches(all.add("bread"), by::majority));
    CHECK(all.net.engine(1).state().items.contains("bread"));
}

TEST_CASE("the dead and the partitioned count, also after a restart") {
    cluster all(5, 0);
    all.net.stop(4);
    all.net.partition({{0, 1}});
    all.run(30s);
    CHECK_FALSE(all.reaches(all.add("milk"), by::majority, 3s));
    all.restart(0);
    const auto ticket = all.add("bread");
    CHECK_FALSE(all.reaches(ticket, by::majority, 5s));
    all.net.heal();
    CHECK(all.reaches(ticket, by::majority, 60s));
}

TEST_CASE("a peer that starts again counts once") {
    cluster all(2, 5);
    const auto ticket = all.add("milk");
    for (int starts = 0; starts < 3; ++starts) {
        CHECK_FALSE(all.reaches(ticket, by::majority, 5s));
        all.restart(1);
    }
}

TEST_CASE("a list of members that is damaged is reported, one that cannot be read stays") {
    cluster all(3, 0);
    auto records = all.disks[0].records();
    for (auto& each : records)
        if (each.name == "replica-members") each.bytes.at(3) ^= std::byte{1};
    using recovery = gossip::detail::recovery<cart>;
    CHECK(recovery("n0", records, {}).doubt == "the list of members is damaged");
    for (auto& each : records) each.readable = each.name != "replica-members";
    CHECK_FALSE(recovery("n0", records, {}).may_store_members);
    CHECK(recovery("n0", all.disks[0].records(), {}).members.size() == 2);
}

TEST_CASE("majority_stored waits for disks, and a failing one never confirms") {
    cluster all(3, 3);
    all.disks[1].full = all.disks[2].full = true;
    const auto ticket = all.add("milk");
    CHECK(all.reaches(ticket, by::majority));
    CHECK_FALSE(all.reaches(ticket, by::majority_stored));
    all.disks[2].full = false;
    CHECK(all.reaches(ticket, by::majority_stored));
    CHECK(all.on_disk(2).items.contains("milk"));
}

TEST_CASE("a peer that has an update by repair alone confirms it once it is stored") {
    gossip::config repair_alone;
    repair_alone.dissemination = false;
    cluster all(2, 3, repair_alone);
    all.disks[1].full = true;
    const auto ticket = all.add("milk");
    CHECK(all.reaches(ticket, by::majority));
    CHECK_FALSE(all.reaches(ticket, by::majority_stored));
    all.disks[1].full = false;
    CHECK(all.reaches(ticket, by::majority_stored));
    CHECK(all.on_disk(1).items.contains("milk"));
}

TEST_CASE("a merged delta is stored once and spread, and a removal in it rebuilds no index") {
    cluster all(3, 3);
    replica& server = all.net.engine(0);
    cart device;
    for (int n = 0; n < 200; ++n) device.items.add({7}, "item " + std::to_string(n));
    CHECK(all.reaches(server.merge_local(device), by::majority_stored));
    all.run(3s);
    const std::uint64_t rebuilds = server.statistics().index_rebuilds;
    const std::uint64_t log_bytes = server.statistics().replica->log_bytes;

    cart delta{device.items.remove({7}, "item 5")};
    delta.items.merge(device.items.add({7}, std::string(500, 'x')));
    const auto received = joinery::wire::decode<cart>(joinery::wire::encode(delta));
    const auto ticket = server.merge_local(received);
    CHECK(all.reaches(ticket, by::majority_stored));
    CHECK(server.merge_local({}) == ticket);
    all.run(1s);
    for (std::size_t i = 0; i < 3; ++i) CHECK(all.on_disk(i) == device);
    CHECK(server.root() == all.net.engine(1).root());
    CHECK(server.statistics().index_rebuilds == rebuilds);
    CHECK(server.statistics().replica->log_bytes - log_bytes < 700);
}

TEST_CASE("a merged delta that the state had already waits for a majority too") {
    cluster all(3, 3);
    all.net.partition({{0}});
    cart device;
    device.items.add({7}, "milk");
    CHECK(all.reaches(all.net.engine(0).merge_local(device), by::here));
    all.restart(0);
    REQUIRE(all.net.engine(0).state() == device);

    const auto ticket = all.net.engine(0).merge_local(device);
    CHECK_FALSE(all.reaches(ticket, by::majority_stored, 3s));
    all.net.heal();
    CHECK(all.reaches(ticket, by::majority_stored, 60s));
    CHECK((all.on_disk(1) == device || all.on_disk(2) == device));
}

TEST_CASE("a merged delta with too large a value changes nothing") {
    gossip::identity who;
    who.name = "anna";
    gossip::config small = gossip::config_of(who);
    small.max_blob = 4000;
    replica server(who, small);
    cart device;
    device.items.add({7}, "milk");
    device.items.add({7}, std::string(5000, 'x'));
    CHECK_THROWS_AS(server.merge_local(device), gossip::value_too_large);
    CHECK(server.state() == cart{});
    CHECK(server.latest() == gossip::ticket{});
}

TEST_CASE("peers confirm at once, and not once an interval") {
    cluster all(3, 3);
    all.net.set_faults({0, 0, 1ms, 1ms});
    for (int n = 0; n < 10; ++n) {
        CHECK(all.reaches(all.add(std::to_string(n)), by::majority_stored, 60ms));
        all.run(130ms);
    }
}

TEST_CASE("a peer that confirms and then leaves does not stand for those that stay") {
    cluster all(4, 0);
    all.disks[1].full = all.disks[2].full = true;
    const auto ticket = all.add("milk");
    CHECK_FALSE(all.reaches(ticket, by::majority_stored, 2s));
    all.leave(3);
    CHECK_FALSE(all.reaches(ticket, by::majority_stored, 5s));
}

TEST_CASE("a peer whose program lacks a field of an update does not confirm it as stored") {
    gossip::identity who;
    who.expect = 2;
    who.seeds = {"new", "old"};
    who.name = who.address = "old";
    replica older(who);
    who.name = who.address = "new";
    gossip::replica<newer_cart> newer(who);
    std::array<gossip_test::simulated_store, 2> disks;
    gossip::random chance(1);
    gossip::time_point now;
    const auto turn = [&](auto& from, auto& disk, const char* address, auto& to) {
        std::array<std::byte, 1400> buffer{};
        from.tick(now);
        disk.sync(from, chance);
        while (const auto out = from.poll_outgoing(buffer))
            to.receive(address, std::span(buffer).first(out->size), now);
    };
    const auto is_stored = [&](auto field) {
        const auto ticket =
            newer.update(field, [](auto& all, auto me) { return all.add(me, "a"); });
        for (int n = 0; n < 200 && !newer.acknowledged(ticket, by::majority_stored); ++n) {
            now += 50ms;
            turn(newer, disks[0], "new", older);
            turn(older, disks[1], "old", newer);
        }
        return newer.acknowledged(ticket, by::majority_stored);
    };
    CHECK(is_stored(&newer_cart::items));
    CHECK_FALSE(is_stored(&newer_cart::wishes));
}

TEST_CASE("an echo of the question is no word of a disk") {
    gossip::detail::confirmation disks(true);
    CHECK_FALSE(disks.reached(1, 1));
    disks.begin(1, 1, 42);
    const auto has = [&](gossip::detail::engine_parts::word said) {
        disks.hear(said, "bert");
        disks.settle(1, [](const std::string&) { return true; });
        return disks.reached(1, 1);
    };
    CHECK_FALSE(has({1, 42, 1, 2, false}));
    CHECK_FALSE(has({1, 0, 0, 0, true}));
    CHECK(has({1, 43, 1, 2, false}));
}

} // namespace stored_test
