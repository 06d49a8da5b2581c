// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Replicas with an expiring_map, each of which expires it once a second by its own clock.
#include "../support/replica_cluster.hpp"
#include "../support/replica_store.hpp"
#include "../support/seeds.hpp"

#include <crdt/expiring_map.hpp>
#include <crdt/struct.hpp>
#include <gossip/replica.hpp>
#include <testing/network.hpp>

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

namespace expiry_test {

using namespace std::chrono_literals;
namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

namespace {

constexpr std::uint64_t lifetime_ms = 40'000;
using sessions = crdt::expiring_map<std::uint32_t, std::uint32_t, lifetime_ms>;
struct service {
    BOOST_HANA_DEFINE_STRUCT(service, (sessions, open));
    bool operator==(const service&) const = default;
};
using replica = gossip::replica<service>;

class cluster {
public:
    static constexpr std::size_t size = 3;

    explicit cluster(std::uint64_t seed, std::uint32_t loss = 0, bool calls_expire = true)
        : net(seed, {loss, 0, 5ms, 15ms}), expires(calls_expire), chance_(seed) {
        for (std::size_t i = 0; i < size; ++i) net.add(name_of(i), start(i));
        pass(3s);
    }

    joinery::testing::network<replica> net;
    std::array<std::uint64_t, size> ahead_ms{0, 40, 80};
    bool expires; // the program does

    const sessions& at(std::size_t i) { return net.engine(i).state().open; }
    std::uint64_t wall_ms(std::size_t i) const {
        return 1'800'000'000'000 + now_ms() + ahead_ms[i];
    }

    void put(std::size_t i, std::uint32_t first, std::uint32_t count = 1) {
        for (std::uint32_t key = first; key < first + count; ++key) {
            const crdt::stamp_t stamp = net.engine(i).next_stamp(wall_ms(i));
            net.engine(i).update(&service::open,
                                 [&](auto& all, auto me) { return all.put(me, stamp, key, key); });
        }
    }
    void erase(std::size_t i, std::uint32_t key) {
        const crdt::stamp_t stamp = net.engine(i).next_stamp(wall_ms(i));
        net.engine(i).update(&service::open,
                             [&](auto& all, auto me) { return all.erase(me, stamp, key); });
    }
    void crash(std::size_t i) {
        net.stop(i);
        disks_[i].crash(chance_);
    }
    /// An hour passes while all are down.
    void restart_all_later() {
        for (std::size_t i = 0; i < size; ++i) {
            if (net.running(i)) crash(i);
            ahead_ms[i] += 3'600'000;
            restart(i);
        }
    }
    void put_at(std::uint64_t ms, std::uint32_t key) {
        net.engine(0).update(&service::open,
                             [&](auto& all, auto me) { return all.put(me, ms << 16U, key, key); });
    }
    void sync(std::size_t i) { disks_[i].sync(net.engine(i), chance_); }
    void restart(std::size_t i) { net.restart(i, start(i)); }
    void lose_disk(std::size_t i) { disks_[i] = {}; }

    // The members take turns, so that a horizon moves three times a second.
    void pass(std::chrono::milliseconds length) {
        for (; length > 0ms; length -= 50ms) {
            net.run_for(50ms);
            for (std::size_t i = 0; i < size; ++i) {
                if (!net.running(i)) continue;
                replica& each = net.engine(i);
                each.observe_wall(wall_ms(i));
                if (expires && now_ms() % 1000 == 350 * i)
                    each.update(&service::open,
                                [&](auto& all, auto me) { return all.expire(me, wall_ms(i)); });
                disks_[i].sync(each, chance_);
                while (each.poll_event()) {}
            }
        }
    }
    bool agrees() {
        return net.engine(0).root() == net.engine(1).root() &&
               net.engine(1).root() == net.engine(2).root() && at(0) == at(1) && at(1) == at(2);
    }
    bool agrees_within(std::chrono::milliseconds most) {
        for (; most > 0ms && !agrees(); most -= 50ms) pass(50ms);
        return agrees();
    }
    std::uint64_t sum(std::uint64_t gossip::statistics::* counter) {
        std::uint64_t all = 0;
        for (std::size_t i = 0; i < size; ++i) all += net.engine(i).statistics().*counter;
        return all;
    }

private:
    static std::string name_of(std::size_t i) { return "member-" + std::to_string(i); }
    std::uint64_t now_ms() const {
        return static_cast<std::uint64_t>(net.now().time_since_epoch() / 1ms);
    }
    replica start(std::size_t i) {
        gossip::identity who;
        who.name = who.address = name_of(i);
        who.seeds = {name_of((i + 1) % size), name_of((i + 2) % size)};
        who.expect = size;
        for (auto& each : who.entropy) each = static_cast<std::byte>(chance_.next());
        who.started_ms = wall_ms(i);
        who.stored = disks_[i].records();
        replica made(who);
        made.observe_wall(wall_ms(i));
        return made;
    }

    gossip::random chance_;
    std::array<gossip_test::simulated_store, size> disks_;
};

} // namespace

TEST_CASE("entries expire although the program never calls expire") {
    cluster all(1, 0, false);
    all.put(0, 1);
    SUBCASE("while the members run") {
        all.pass(39s);
        CHECK(all.at(2).size() == 1);
    }
    SUBCASE("after a crash as soon as the write is stored") {
        all.sync(0);
        all.restart_all_later();
    }
    SUBCASE("on a member that has only received the write") {
        all.pass(2s);
        all.crash(0);
        all.lose_disk(0);
        all.restart_all_later();
    }
    all.pass(3s);
    for (std::size_t i = 0; i < cluster::size; ++i) CHECK(all.at(i).empty());
}

TEST_CASE("a restart expires nothing on event times, or in a map that the program expires") {
    cluster all(1, 0, false);
    SUBCASE("event times") { all.put_at(all.wall_ms(0) - 86'400'000, 1); }
    SUBCASE("the program has taken over") {
        all.put(0, 1);
        all.pass(2s);
        all.expires = true;
        all.pass(2s);
        all.expires = false;
    }
    all.pass(2s);
    all.restart_all_later();
    all.pass(3s);
    for (std::size_t i = 0; i < cluster::size; ++i) CHECK(all.at(i).size() == 1);
}

TEST_CASE("a member without seeds that restarts with a fast clock expires nothing early") {
    gossip_test::replica_cluster<replica> all;
    all.step = 50ms;
    all.seeds = {"n0"};
    all.add(2);
    std::array<std::uint64_t, 2> wall_ms{1'800'000'000'000, 1'800'000'000'000};
    all.each_step = [&] {
        for (std::size_t i = 0; i < 2; ++i) all[i].observe_wall(wall_ms[i] += 50);
    };
    all.run(3s);
    wall_ms[0] += 50'000; // the lifetime is shorter than what a peer's clock tolerates
    const auto stamp = all[0].next_stamp(wall_ms[0]);
    all[0].update(&service::open, [&](auto& map, auto me) { return map.put(me, stamp, 1, 1); });
    all.run(1s);
    wall_ms[0] += 86'400'000;
    all.restart(0);
    all.run(5s);
    CHECK(all[0].state().open.size() == 1);
}

TEST_CASE("moving horizons rebuild no index and leave nothing to repair") {
    cluster all(1);
    all.put(0, 0, 1000);
    all.pass(5s);
    const auto rebuilds = all.sum(&gossip::statistics::index_rebuilds);
    const auto repaired = all.sum(&gossip::statistics::entries_repaired);
    const auto frames = all.sum(&gossip::statistics::session_frames);
    for (std::uint32_t second = 0; second < 60; ++second) {
        all.put(second % 3, 1000 + 5 * second, 5);
        all.pass(1s);
    }
    REQUIRE(all.agrees_within(2s));
    CHECK(all.at(2).size() <= 5 * 41);
    CHECK(all.at(2).size() >= 5 * 37);
    CHECK(all.sum(&gossip::statistics::index_rebuilds) == rebuilds);
    CHECK(all.sum(&gossip::statistics::entries_repaired) - repaired <= 30);
    // A horizon on its way may start a session, which ends with its first answer.
    CHECK(all.sum(&gossip::statistics::session_frames) - frames <= 5 * 60);
}

TEST_CASE("a member that was away for more than a lifetime brings nothing back") {
    for (const std::uint64_t seed : gossip_test::seeds(2)) {
        INFO("JOINERY_SEED=" << seed);
        cluster all(seed, 20);
        all.put(2, 0, 500);
        REQUIRE(all.agrees_within(10s));
        all.pass(1s);
        all.crash(2);
        all.erase(0, 7);
        all.pass(45s);
        REQUIRE(all.at(0).stamp(7) == 0);
        all.put(0, 1000, 1500);
        all.pass(3s);
        for (const std::size_t i : {0U, 1U}) { // only repair can bring these entries now
            all.crash(i);
            all.restart(i);
            all.pass(2s);
        }
        all.expires = seed % 2 == 0; // else the horizon comes by repair too
        all.restart(2);
        REQUIRE(all.at(2).contains(7));
        REQUIRE(all.agrees_within(20s));
        CHECK(all.at(2).size() == 1500);
        CHECK(all.at(2).begin()->first == 1000);
    }
}

TEST_CASE("both sides of a partition agree again while their horizons move") {
    cluster all(3, 20);
    all.put(0, 0, 200);
    REQUIRE(all.agrees_within(10s));
    all.net.partition({{2}});
    all.pass(30s);
    all.put(0, 1000, 300);
    all.put(2, 2000, 300);
    all.put(2, 5); // outlives its first write
    all.pass(12s);
    all.net.heal();
    REQUIRE(all.agrees_within(25s));
    CHECK(all.at(1).size() == 601);
}

TEST_CASE("a wrong clock costs the other members at most max_ahead_ms") {
    cluster all(4);
    all.put(0, 0, 10);
    REQUIRE(all.agrees_within(5s));
    all.ahead_ms[2] = 3'600'000;
    all.pass(10s);
    CHECK(all.at(2).empty());
    CHECK_NOTHROW(all.put(0, 0, 10));
    CHECK(all.net.engine(0).statistics().refused_clock > 0);
    for (const std::size_t i : {0U, 1U}) {
        CHECK(all.at(i).size() == 10);
        CHECK(all.at(i).horizon() <= all.wall_ms(i) + gossip::config{}.max_ahead_ms);
    }
}

TEST_CASE("a member whose clock is behind the horizon by more than a lifetime can still write") {
    cluster all(5);
    all.ahead_ms[2] = lifetime_ms + 10'000; // within max_ahead_ms
    all.pass(2s);
    all.put(0, 1);
    REQUIRE(all.agrees_within(5s));
    CHECK(all.at(2).contains(1));
}

TEST_CASE("under a horizon in the future a put is refused, and a new member becomes ready") {
    cluster all(6);
    all.ahead_ms.fill(3'600'000);
    all.pass(1s);
    all.put(1, 100, 200);
    all.pass(1s);
    all.ahead_ms.fill(0);
    all.pass(1s);
    CHECK_THROWS_AS(all.put(0, 1), gossip::write_overruled);
    all.crash(2);
    all.lose_disk(2);
    all.restart(2);
    CHECK(all.agrees_within(30s));
    all.pass(2s);
    CHECK(all.net.engine(2).caught_up());
    CHECK_THROWS_AS(all.put(2, 1), gossip::write_overruled);
}

} // namespace expiry_test
