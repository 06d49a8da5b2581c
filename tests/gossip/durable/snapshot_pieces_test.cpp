// SPDX-License-Identifier: Apache-2.0
// The snapshot of a large state, which is written in pieces.
#include "../support/replica_cluster.hpp"
#include "../support/shop_replica.hpp"

#include <crdt/text.hpp>
#include <gossip/detail/durable/recovery.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace snapshot_pieces_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using gossip::by;
using gossip_test::order;
using gossip_test::shop_replica;
using gossip_test::shop_state;
using gossip_test::simulated_store;
using recovery = gossip::detail::recovery<shop_state>;
using namespace std::chrono_literals;

namespace {

template <class Replica>
Replica start(const simulated_store& from, gossip::random& chance) {
    gossip::identity who;
    who.name = "anna";
    for (auto& each : who.entropy) each = static_cast<std::byte>(chance.next());
    who.stored = from.records();
    return Replica(who);
}

// One replica, and its disk that does one write at a time.
template <class Replica = shop_replica>
struct machine {
    gossip::random chance;
    simulated_store disk;
    Replica at = start<Replica>(disk, chance);
    gossip::time_point now{};

    explicit machine(std::uint64_t seed = 1, simulated_store from = {})
        : chance(seed), disk(std::move(from)) {}
    void step() {
        disk.clock_ns += 100'000'000;
        at.tick(now += 100ms);
        disk.sync(at, chance, 1);
    }
    void settle() {
        for (int calm = 0; calm < 5; calm = disk.waiting() == 0 ? calm + 1 : 0) step();
    }
    gossip::replica_statistics counts() const { return *at.statistics().replica; }
};

machine<> large_shop(std::uint32_t orders = 200) {
    machine<> made;
    made.settle();
    for (std::uint32_t n = 1; n <= orders; ++n) order(made.at, n);
    made.settle();
    return made;
}

gossip::ticket open(shop_replica& at, std::uint32_t n) {
    return at.update(&shop_state::open, [&](auto& all, auto me) { return all.add(me, n); });
}

using gossip_test::newer_shop;

} // namespace

TEST_CASE("a turn writes a small part of a large state, and a small state whole") {
    machine<> one = large_shop(1000);
    const std::size_t whole = one.at.snapshot().size();
    std::size_t most = 0;
    const auto before = one.counts().snapshots;
    for (std::uint32_t n = 0; one.counts().snapshots < before + 2; ++n) {
        order(one.at, 1000 + n);
        one.at.tick(one.now += 200ms);
        std::vector<gossip::store_request> writes;
        while (auto write = one.at.poll_store()) writes.push_back(std::move(*write));
        std::size_t bytes = 0;
        for (const auto& each : writes) {
            bytes += each.bytes.size();
            one.at.stored(each.id);
        }
        most = (std::max)(most, bytes);
    }
    CHECK(most < whole / 10);

    const machine<> small = large_shop(8);
    REQUIRE(small.counts().snapshots > 1);
    using image = gossip::detail::replica_image<shop_state>;
    CHECK(image::decoded(small.disk.disk.at("replica").bytes, {})->content.state ==
          small.at.state());
}

TEST_CASE("pieces stay small on a slow disk, and overtake a growing state") {
    machine<> one;
    std::uint32_t n = 0;
    while (n < 3000) open(one.at, ++n);
    one.settle();
    for (const auto before = one.counts().snapshots; one.counts().snapshots == before;) {
        REQUIRE(n < 20'000);
        open(one.at, ++n);
        one.at.tick(one.now += 200ms);
        one.disk.sync(one.at, one.chance, n % 300 == 0 ? 2 : 0);
    }
    std::size_t largest = 0;
    for (const gossip::stored_record& each : one.disk.records()) {
        if (!each.name.starts_with(gossip::log_file::prefix)) continue;
        gossip::log_file(gossip::log_file::number_of(each.name))
            .read(each.bytes, [&](auto, auto body) { largest = (std::max)(largest, body.size()); });
    }
    CHECK(largest < gossip_test::short_logs::least_log);
    one.settle();
    CHECK(start<shop_replica>(one.disk, one.chance).state() == one.at.state());
}

TEST_CASE("a small state takes few snapshots under load, and has a short log at rest") {
    constexpr std::uint64_t least = gossip_test::short_logs::least_log;
    machine<> one;
    one.settle();
    for (int turn = 0; turn < 60; ++turn) {
        for (int n = 0; n < 30; ++n) open(one.at, 1);
        one.disk.clock_ns += 200'000'000;
        one.at.tick(one.now += 200ms);
        one.disk.sync(one.at, one.chance);
        REQUIRE(one.counts().log_bytes < 80 * least);
    }
    CHECK(one.counts().snapshots < 10);
    one.settle();
    CHECK(one.counts().log_bytes <= least);
}

TEST_CASE("a crash at any write of a snapshot in pieces loses nothing and keeps the id") {
    const machine<> begun = large_shop(60);
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        CAPTURE(seed);
        machine<> one(seed, begun.disk);
        shop_state acknowledged = one.at.state();
        std::vector<std::pair<gossip::ticket, shop_state>> waiting;
        for (std::uint32_t n = 61; one.counts().snapshots < 2; ++n) {
            REQUIRE(n < 3000);
            if (n % 2 == 0) {
                const auto made = order(one.at, n % 80);
                waiting.emplace_back(made, one.at.state());
            }
            one.disk.full = seed == 3 && one.chance.chance(1, 8);
            one.step();
            for (; !waiting.empty() && one.at.acknowledged(waiting[0].first, by::here);
                 waiting.erase(waiting.begin()))
                acknowledged = waiting[0].second;
            simulated_store left = one.disk;
            left.crash(one.chance);
            const recovery found("anna", left.records(), {});
            REQUIRE(found.doubt == "");
            REQUIRE(found.id == begun.at.self());
            REQUIRE(crdt::leq(acknowledged, found.content.state));
            REQUIRE(crdt::leq(found.content.state, one.at.state()));
        }
        one.disk.full = false;
        one.settle();
        CHECK(one.disk.disk.size() == 2);
        CHECK(start<shop_replica>(one.disk, one.chance).state() == one.at.state());
    }
}

TEST_CASE("a log that has lost a piece gives a new id, also to a program that does not see why") {
    const machine<> one = large_shop();
    const auto head =
        gossip::detail::replica_image<shop_state>::decoded(one.disk.disk.at("replica").bytes, {});
    CHECK(head->content.state == shop_state{});
    CHECK(head->id != one.at.self());
    const std::size_t size = one.disk.disk.rbegin()->second.bytes.size();
    for (const std::size_t at : {std::size_t{0}, size / 2, size - 1})
        for (const bool cuts : {false, true}) {
            simulated_store damaged = one.disk;
            auto& log = damaged.disk.rbegin()->second.bytes;
            log[at] ^= std::byte{1};
            if (cuts) log.resize(at);
            const recovery found("anna", damaged.records(), {});
            CHECK(found.damaged);
            CHECK(found.id == head->id);
            machine<> again(2, damaged);
            CHECK(again.at.self() != one.at.self());
            CHECK(again.at.self() != head->id);
        }
}

TEST_CASE("a copy, a torn tail and a damaged head of a snapshot in pieces keep all of the state") {
    const machine<> one = large_shop();
    simulated_store other = one.disk;
    other.clock_ns += 1'000'000'000;
    SUBCASE("copy") { other.restore(one.disk.disk); }
    SUBCASE("torn") { other.disk.rbegin()->second.bytes.push_back(std::byte{9}); }
    SUBCASE("head") { other.disk.at("replica").bytes.pop_back(); }
    machine<> again(2, other);
    CHECK(again.at.state() == one.at.state());
    const auto made = order(again.at, 1000);
    again.settle();
    CHECK(again.at.acknowledged(made, by::here));
    const shop_replica third = start<shop_replica>(again.disk, again.chance);
    CHECK(third.state() == again.at.state());
    CHECK(third.self() == again.at.self());
}

TEST_CASE("pieces that the disk keeps refusing are erased, and the snapshot begins again") {
    machine<> one = large_shop();
    const auto before = one.counts().snapshots;
    for (std::uint32_t n = 0; one.disk.disk.size() < 3; ++n) {
        order(one.at, n);
        one.step();
        one.step();
    }
    one.disk.full = true;
    bool erased = false;
    for (int n = 0; n < 60; ++n) {
        one.step();
        erased = erased || one.disk.disk.size() == 2;
    }
    CHECK(erased);
    one.disk.full = false;
    one.settle();
    CHECK(one.counts().snapshots == before + 1);
    CHECK(start<shop_replica>(one.disk, one.chance).state() == one.at.state());
}

TEST_CASE("a large state is not written again at a start or when the replica leaves") {
    machine<> again(2, large_shop().disk);
    order(again.at, 1000);
    again.settle();
    again.at.leave();
    again.settle();
    CHECK(again.counts().snapshots == 0);
    CHECK(start<shop_replica>(again.disk, again.chance).state() == again.at.state());
}

TEST_CASE("pieces keep a text, and the fields that only another version of the program knows") {
    using newer_replica = gossip::replica<newer_shop, gossip_test::short_logs>;
    const machine<> one = large_shop();
    machine<newer_replica> newer(2, one.disk);
    for (int n = 0; newer.counts().snapshots < 2; ++n) {
        newer.at.update(&newer_shop::notes, [&](auto& notes, auto me) {
            return notes.insert(me, 0, std::string(200, static_cast<char>('a' + n % 26)));
        });
        newer.settle();
    }
    machine<> older(3, newer.disk);
    CHECK(older.at.state() == one.at.state());
    for (std::uint32_t n = 0; older.counts().snapshots == 0; ++n) {
        order(older.at, n);
        older.settle();
    }
    CHECK(start<newer_replica>(older.disk, older.chance).state().notes == newer.at.state().notes);
}

TEST_CASE("updates that move to a new id while pieces are written count once (rule I5)") {
    gossip_test::replica_cluster<shop_replica> all;
    all.step = 50ms;
    all.seeds = {"n0", "n1"};
    all.add(2);
    std::uint32_t orders = 0;
    while (orders < 100) order(all[0], ++orders);
    all.run(2s);
    const auto backup = all.disks[0].disk;
    order(all[0], ++orders);
    all.run(2s);
    all.disks[0].disk = backup;
    all.disks[0].lose("replica-members");
    all.seeds = {}; // so it awaits no peer
    all.restart(0);
    const auto former = all[0].self();
    // Its disk does one write at a time from now on.
    const auto step = [&] {
        all.net.run_for(50ms);
        all.disks[0].sync(all[0], all.chance, 1);
        all.disks[1].sync(all[1], all.chance);
        simulated_store copy = all.disks[0];
        copy.clock_ns += 1'000'000'000;
        copy.restore(all.disks[0].disk);
        REQUIRE(recovery("n0", copy.records(), {}).content.state.orders.value() <= orders);
    };
    all.net.partition({{0}});
    const auto is_log = [](const auto& file) { return file.first.starts_with("replica-log-"); };
    while (std::ranges::count_if(all.disks[0].disk, is_log) < 2) {
        REQUIRE(orders < 1000);
        order(all[0], ++orders);
        step();
    }
    for (int n = 0; n < 4; ++n) step();
    all.net.heal();
    for (int n = 0; n < 400 && all[0].self() == former; ++n) all.net.run_for(50ms);
    REQUIRE(all[0].self() != former);
    for (int n = 0; n < 60; ++n) step();
    CHECK(all[1].state().orders.value() == orders);
    CHECK(all.start(0).state() == all[1].state());
}

TEST_CASE("a piece does not cancel a stored add before the add that replaces it is stored") {
    // When a new log is asked for, order 1 is added again; then the disk does one piece alone.
    struct until_first_piece {
        shop_replica& at;
        std::string log{};
        bool has_piece = false;
        std::optional<gossip::store_request> poll_store() {
            while (auto write = at.poll_store()) {
                if (log.empty() && write->what == gossip::store_request::kind::replace &&
                    write->bytes.empty()) {
                    log = write->name;
                    open(at, 1);
                    return write;
                }
                if (log.empty() || (write->name == log && !std::exchange(has_piece, true)))
                    return write;
            }
            return std::nullopt;
        }
        void stored(std::uint64_t id, std::uint64_t born) { at.stored(id, born); }
        void failed(std::uint64_t id) { at.failed(id); }
    };
    machine<> one;
    std::uint32_t n = 0;
    while (n < 1000) open(one.at, ++n);
    one.settle();
    REQUIRE(recovery("anna", one.disk.records(), {}).content.state.open.contains(1));
    for (until_first_piece slow{one.at}; !slow.has_piece; one.disk.sync(slow, one.chance)) {
        open(one.at, ++n);
        one.at.tick(one.now += 200ms);
    }
    CHECK(recovery("anna", one.disk.records(), {}).content.state.open.contains(1));
    simulated_store copy = one.disk; // as is each start on a backend without births
    copy.clock_ns += 1'000'000'000;
    copy.restore(one.disk.disk);
    CHECK(recovery("anna", copy.records(), {}).content.state.open.contains(1));
}

TEST_CASE("pieces do not keep half of a delta that was received between them") {
    gossip_test::replica_cluster<shop_replica> all;
    all.expect = 3;
    all.add(3);
    all.run(2s);
    const std::size_t low = all[0].self() < all[1].self() ? 0 : 1, high = 1 - low;
    gossip::ticket last = open(all[low], 0);
    for (std::uint32_t n = 1; n <= 1000; ++n) last = open(all[high], n);
    REQUIRE(all.run_until([&] { return all[high].acknowledged(last, by::majority_stored); }, 9s));
    all.run(3s);
    const auto on_disk = [&] { return recovery("n2", all.disks[2].records(), {}).content.state; };
    REQUIRE(on_disk().open.contains(1000));

    const std::size_t files = all.disks[2].disk.size();
    while (all.disks[2].disk.size() == files) {
        all[2].update(&shop_state::orders, [](auto& c, auto me) { return c.increment(me); });
        all.net.run_for(10ms);
        all.disks[2].sync(all[2], all.chance, 1);
    }
    all.disks[2].sync(all[2], all.chance, 10); // the pieces have passed the dots of `low`
    for (const std::uint32_t n : {2000U, 1000U}) {
        open(all[low], n);
        all.disks[low].sync(all[low], all.chance);
        for (int ms = 0; all[2].state().open != all[low].state().open; ++ms) {
            REQUIRE(ms < 1000);
            all.net.run_for(1ms);
        }
    }
    const auto before = all[2].statistics().replica->snapshots;
    all.disks[2].sync(all[2], all.chance);
    REQUIRE(all[2].statistics().replica->snapshots == before + 1);
    CHECK(on_disk().open.contains(1000));
}

} // namespace snapshot_pieces_test
