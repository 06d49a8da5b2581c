// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/deployment.hpp"
#include "../support/handover_pair.hpp"
#include "../support/seeds.hpp"
#include "../support/shop_replica.hpp"

#include <gossip/detail/durable/spares.hpp>
#include <gossip/detail/membership/member_message.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace handover_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;
using gossip_test::shop_replica;
using gossip_test::shop_state;
using namespace std::chrono_literals;

namespace {

// Updates, and what they must add up to.
struct ledger {
    using replica = shop_replica;

    std::uint32_t orders = 0;
    std::set<std::uint32_t> open;
    shop_state crashed; // what only a crashed process had may return with its disk

    void write(replica& at) {
        open.insert(++orders);
        at.update([&](auto& change) {
            change(&shop_state::orders, [](auto& all, auto me) { return all.increment(me); });
            change(&shop_state::open, [&](auto& all, auto me) { return all.add(me, orders); });
        });
        // An element that was lost stays in the ledger.
        const auto is_there = [&](std::uint32_t n) { return at.state().open.contains(n); };
        if (open.size() > 20) close(at, *std::ranges::find_if(open, is_there));
    }
    void close(replica& at, std::uint32_t n) {
        open.erase(n);
        at.update(&shop_state::open, [&](auto& all, auto me) { return all.remove(me, n); });
    }
    void note_crash(const replica& of) { crdt::merge(crashed, of.state()); }
    void check(const replica& at) const {
        const shop_state all = crdt::join(at.state(), crashed);
        CHECK(static_cast<std::uint64_t>(all.orders.value()) == orders);
        CHECK(all.open.size() == open.size());
        CHECK(std::ranges::all_of(open, [&](std::uint32_t n) { return all.open.contains(n); }));
    }
};

struct shops : gossip_test::deployment<ledger> {
    explicit shops(std::size_t size, std::uint64_t seed = 1) : deployment(seed) {
        scale_to(size);
        settle();
    }
    std::size_t add() {
        serve(start());
        return serving.back();
    }
    std::uint64_t replica_ids() const { return ids(serving.front()).replica_ids; }
    void check_exact() {
        settle();
        load.check(net.engine(serving.front()));
    }
    // Of the captured datagrams.
    std::ptrdiff_t handover_datagrams() const {
        return std::ranges::count_if(
            net.captures(), [](const auto& each) { return each.bytes[0] == std::byte{28}; });
    }
};

// The scenario's count with JOINERY_LONG; otherwise `least` and a share of 1/200 of it.
std::size_t times(std::size_t full, std::size_t least) {
    return std::getenv("JOINERY_LONG") != nullptr ? full
                                                  : least + joinery_test::share_of(full / 200);
}

// Two processes "a" and "b", which may be different programs.
struct couple {
    gossip_test::simulated_store disk_a, disk_b;
    gossip::random chance{1};
    gossip::time_point now;
    std::vector<std::byte> buffer = std::vector<std::byte>(2000);

    gossip::identity identity(const std::string& name) {
        gossip::identity who;
        who.name = who.address = name;
        who.seeds = {"a"};
        for (auto& each : who.entropy) each = static_cast<std::byte>(chance.next());
        who.stored = (name == "a" ? disk_a : disk_b).records();
        who.hand_on_ids = true;
        return who;
    }
    void turn(auto& of, const char* name, gossip_test::simulated_store& disk, auto& other) {
        disk.clock_ns += 10'000'000;
        of.tick(now);
        disk.sync(of, chance);
        while (const auto out = of.poll_outgoing(buffer))
            other.receive(name, std::span(buffer).first(out->size), now);
    }
    void run(auto& a, auto& b) {
        for (const auto end = now + 4s; now < end; now += 40ms) {
            turn(a, "a", disk_a, b);
            turn(b, "b", disk_b, a);
        }
    }
};

// A replica without a state, which leaves with any parcel.
struct forger {
    gossip::detail::replica_state<shop_state> state;
    std::unique_ptr<gossip::detail::replica_core> core;

    forger(const gossip::identity& who, crdt::replica_id id, std::uint64_t number,
           const std::vector<std::byte>& estate)
        : state(gossip::config_of(who)),
          core(gossip::detail::replica_core::make(who, gossip::config_of(who),
                                                  {true, true, true, 512}, state)) {
        const auto nothing = [] {};
        core->begin_update(state, id);
        core->commit_update(state, {state.held({}), number, 0}, nothing, nothing);
        core->quiesce(state, [&] { return estate; });
    }
    void receive(std::string_view from, std::span<const std::byte> bytes, gossip::time_point now) {
        core->receive(state, from, bytes, now);
    }
    void tick(gossip::time_point now) { core->tick(state, now); }
    auto poll_outgoing(std::span<std::byte> buffer) { return core->poll_outgoing(state, buffer); }
    auto poll_store() { return core->poll_store(state); }
    void stored(std::uint64_t id, std::uint64_t born) { core->stored(state, id, born); }
    void failed(std::uint64_t id) const { core->failed(id); }
};

} // namespace

TEST_CASE("an heir continues after updates that reached nobody else (rule G3)") {
    // The keeper holds the parcel unread. It gets all of the leaver's datagrams but its updates.
    struct without_updates : shop_replica {
        using shop_replica::shop_replica;
        void receive(std::string_view from, std::span<const std::byte> bytes,
                     gossip::time_point now) {
            if (!bears_state(static_cast<gossip::detail::kind>(bytes[0])))
                shop_replica::receive(from, bytes, now);
        }
    };
    couple two;
    ledger load;
    without_updates keeper(two.identity("a"));
    std::set<crdt::replica_id> ids;
    for (int life = 0; life < 4; ++life) {
        two.disk_b = {};
        shop_replica guest(two.identity("b"));
        two.run(keeper, guest);
        ids.insert(guest.self());
        if (life != 1) { // that one passes on only what it has inherited
            load.write(guest);
            load.write(guest);
            load.close(guest, load.orders);
        }
        load.check(guest);
        guest.quiesce();
        two.run(keeper, guest);
        load.note_crash(guest);
        guest.leave();
        two.run(keeper, guest);
    }
    CHECK(keeper.state() == shop_state{});
    CHECK(ids.size() == 1);
}

TEST_CASE("an estate cancels no dot whose replacement the heir lacks") {
    for (const bool arrives : {false, true}) {
        CAPTURE(arrives);
        shops all(3);
        const auto add = [&](std::size_t at) {
            all[at].update(&shop_state::open,
                           [](auto& open, auto me) { return open.add(me, 99U); });
        };
        add(1);
        all.settle();
        // Only the leaver hears of the overwrite, and nothing but its parcel reaches the keeper.
        const auto id = all[1].self();
        all.net.partition({{0}});
        add(2);
        all.run(300ms);
        all.kill(2);
        all.net.capture(100'000);
        all.quiesce(1);
        for (std::size_t next = 0, turns = 0; turns < 100; ++turns) {
            for (all.run(20ms); next < all.net.captures().size(); ++next)
                if (const auto sent = all.net.captures()[next];
                    sent.to != 2 && !bears_state(static_cast<gossip::detail::kind>(sent.bytes[0])))
                    all.net.inject("n" + std::to_string(sent.from), sent.to, sent.bytes);
        }
        REQUIRE(all.ids(0).spare_ids == 1);
        all.net.stop(1);
        all.net.heal();
        const std::size_t heir = all.start();
        all.run(2s);
        CHECK(all[heir].state().open.contains(99));
        if (arrives) all.start_at(2);
        all.serve(heir);
        CHECK(all[heir].state().open.contains(99));
        CHECK((all[heir].self() == id) == arrives);
    }
}

TEST_CASE("a large estate omits what its taker has, so it passes a slow and lossy link") {
    shops all(3);
    const auto fill = [&](std::size_t at, std::uint32_t first, std::uint32_t count) {
        for (std::uint32_t key = first; key < first + count; ++key) {
            const auto stamp = all[at].next_stamp(1'700'000'000'000);
            all[at].update(&shop_state::names, [&](auto& names, auto me) {
                return names.put(me, stamp, key, std::string(1000, 'v'));
            });
        }
    };
    const auto id = all[1].self();
    fill(1, 0, 500);
    all.settle();
    all.net.set_faults({20, 0, 50ms, 55ms});
    all.net.capture(1'000'000);
    fill(1, 500, 3); // these may be in the estate alone
    all.write(1);
    all.stop({1});
    fill(0, 0, 100); // the keeper's estate is outdated by the time that it is asked for
    all.run(2s);
    const std::size_t heir = all.add();
    CHECK(all[heir].self() == id);
    CHECK(all[heir].state().names.size() == 503);
    CHECK(all.handover_datagrams() < 150); // the estate alone has 370, twice
    all.check_exact();
}

TEST_CASE("a reduced estate brings what only its leaver had") {
    shops all(2);
    const auto id = all[1].self();
    for (std::uint32_t n = 1000; n < 2500; ++n) gossip_test::order(all[1], n);
    all.settle();
    SUBCASE("new entries") { gossip_test::order(all[1], 2500); }
    SUBCASE("a removal") {
        all[1].update(&shop_state::open,
                      [](auto& open, auto me) { return open.remove(me, 2499U); });
    }
    SUBCASE("a dot that is gone") {
        for (const bool adds : {true, false})
            all[1].update(&shop_state::open, [&](auto& open, auto me) {
                return adds ? open.add(me, 7777U) : open.remove(me, 7777U);
            });
    }
    // Nothing but the parcel carries these.
    all.net.partition({{0}});
    all.net.capture(100'000);
    all.quiesce(1);
    for (std::size_t next = 0, turns = 0; turns < 50; ++turns) {
        for (all.run(20ms); next < all.net.captures().size(); ++next)
            if (const auto sent = all.net.captures()[next];
                !bears_state(static_cast<gossip::detail::kind>(sent.bytes[0])))
                all.net.inject("n" + std::to_string(sent.from), sent.to, sent.bytes);
    }
    REQUIRE(all.ids(0).spare_ids == 1);
    const shop_state left = all[1].state();
    REQUIRE(all[0].state() != left);
    all.net.stop(1);
    all.net.heal();
    const std::size_t heir = all.start();
    all.await([&] { return all[heir].caught_up(); }, "the heir does not catch up");
    CHECK(all[heir].self() == id);
    CHECK(all[heir].state() == left);
}

TEST_CASE("heirs that ask one keeper at once each get one of its large estates") {
    shops all(4);
    for (const std::size_t at : {1U, 2U, 3U})
        all[at].update(&shop_state::names, [&](auto& names, auto me) {
            return names.put(me, 1, static_cast<std::uint32_t>(at), std::string(17'000, 'v'));
        });
    all.settle();
    all.stop({1, 2, 3});
    REQUIRE(all.ids(0).spare_ids == 3);
    all.net.set_faults({0, 0, 100ms, 100ms});
    all.scale_to(4);
    for (const std::size_t at : {1U, 2U, 3U}) CHECK(all.ids(at).ids_inherited == 1);
}

TEST_CASE("the sums of a state with few but large entries are spaced out too") {
    using kind = gossip::detail::handover_kind;
    gossip_test::handover_pair at;
    at.takes_updates = false;
    at.put(1, 700'000);
    at.say(kind::offer);
    at.run(2, 10ms);
    at.heard.clear();
    const std::uint64_t id = 1;
    for (int each = 0; each < 30; ++each, at.run(1, 1ms)) at.say(kind::want_sums, {&id, 1});
    CHECK(!at.heard.empty());
    CHECK(at.heard.size() <= 3);
}

TEST_CASE("of two heirs that ask for one spare, one gets it (rule G4)") {
    for (const auto seed : gossip_test::seeds(10)) {
        INFO("JOINERY_SEED=" << seed);
        shops all(2, seed);
        const auto id = all[1].self();
        all.net.set_faults({.duplication = 500, .delay_min = 40ms, .delay_max = 40ms});
        all.stop({1});
        all.scale_to(3);
        CHECK((all[1].self() == id) != (all[2].self() == id));
        for (const std::size_t i : all.serving) CHECK(all.ids(i).spare_ids == 0);
        all.check_exact();
    }
}

TEST_CASE("no folder, copy or image of a leaver brings its id back (rule G1)") {
    shops before(2);
    const auto id = before[1].self();
    const auto image = before.disks[1];
    before.write(1);
    before.quiesce(1);
    before.run(200ms);
    REQUIRE(before[before.add()].self() == id);
    before.stop({1});
    auto copy = before.disks[1];
    copy.restore(before.disks[1].disk);
    for (const auto& disk : {before.disks[1], copy, image}) {
        shops all = before;
        all.net.partition({{1}});
        all.disks[1] = disk;
        all.start_at(1);
        all.write(1);
        all.write(2);
        all.run(1s);
        all.net.heal();
        all.serve(1);
        CHECK(all[1].self() != id);
        all.check_exact();
    }
}

TEST_CASE("a paused member keeps its id and its spares (rule G4)") {
    shops all(3);
    all.stop({1, 2});
    REQUIRE(all.ids(0).spare_ids == 2);
    all.add();
    REQUIRE(all.ids(0).spare_ids == 1);
    const shop_replica paused = all[0];
    std::erase(all.serving, 0U);
    all.net.partition({{0}});
    all.net.pause(0, 30s);
    const auto disk = all.disks[0];
    all.run(30s);
    all.replace(times(1000, 4), 1);
    all.disks[0] = disk;
    all.net.restart(0, paused); // from its memory, however long the replacements took
    all.net.heal();
    all[0].set_seeds({"n" + std::to_string(all.serving.front())});
    all.serve(0);
    all.settle();
    all.scale_to(4);
    CHECK(all[0].self() == paused.self());
    all.check_exact();
}

TEST_CASE("restarts on one disk cost two ids, and on copies none (rule G1)") {
    for (const bool is_copied : {false, true}) {
        shops all(3);
        for (std::size_t left = times(1000, 4); left > 0; --left) {
            if (is_copied || left % 2 == 1)
                all.stop({2});
            else
                all.kill(2);
            if (const auto files = all.disks[2].disk; is_copied) all.disks[2].restore(files);
            all.start_at(2);
            all.serve(2);
            all.settle();
        }
        CHECK(all.replica_ids() == (is_copied ? 3 : 4));
        all.scale_to(5); // would take an id that the disk still names
        all.check_exact();
    }
}

TEST_CASE("an heir that lacks a field of the estate keeps its own id (rule G5)") {
    couple two;
    ledger load;
    shop_replica leaver(two.identity("a"));
    load.write(leaver);
    leaver.quiesce();
    gossip::replica<gossip_test::newer_shop, gossip_test::short_logs> heir(two.identity("b"));
    const auto own = heir.self();
    two.run(leaver, heir);
    CHECK(heir.caught_up());
    CHECK(heir.self() == own);
    CHECK(heir.statistics().replica->ids.ids_dropped == 1);

    shop_replica upgraded(two.identity("b"));
    load.write(upgraded);
    two.run(leaver, upgraded);
    load.check(upgraded);
    CHECK(upgraded.snapshot() == leaver.snapshot());
}

TEST_CASE("an heir takes no id whose parcel is outdated, ahead or damaged (rule G5)") {
    constexpr std::uint64_t wall_ms = 1'700'000'000'000;
    const crdt::replica_id id = crdt::replica_id::of("gone", 1);
    const auto estate = [&](std::uint64_t number, std::uint64_t stamp_ms) {
        gossip::detail::numbered<shop_state> made{{}, crdt::version_vector::of(id, number)};
        made.state.names.put(id, stamp_ms << 16U, 1, "milk");
        made.state.open.add(id, 1);
        return wire::encode_nested(made);
    };
    const auto inherits = [&](std::uint64_t number, const std::vector<std::byte>& bytes) {
        couple two;
        forger leaver(two.identity("a"), id, number, bytes);
        shop_replica heir(two.identity("b"));
        heir.observe_wall(wall_ms);
        two.run(leaver, heir);
        CHECK(heir.caught_up());
        CHECK(heir.statistics().replica->ids.ids_dropped == (heir.self() == id ? 0 : 1));
        CHECK(heir.next_stamp(wall_ms) > crdt::max_stamp(heir.state()));
        gossip_test::order(heir, 2);
        CHECK(heir.state().open.contains(2));
        return heir.self() == id;
    };
    CHECK(inherits(5, estate(5, wall_ms + 100)));
    CHECK_FALSE(inherits(4, estate(5, wall_ms)));
    CHECK_FALSE(inherits(5, estate(5, 2 * wall_ms)));
    CHECK_FALSE(inherits(crdt::max_count, estate(crdt::max_count, wall_ms)));
    for (const auto seed : gossip_test::seeds(200)) {
        INFO("JOINERY_SEED=" << seed);
        gossip::random chance(seed);
        auto bytes = estate(5, wall_ms);
        bytes[chance.below(bytes.size())] = static_cast<std::byte>(chance.next());
        inherits(5, bytes);
        bytes.pop_back();
        CHECK_FALSE(inherits(5, bytes));
    }
}

TEST_CASE("updates before caught_up and after quiesce count, and are acknowledged (rule G2)") {
    shops all(2);
    const auto id = all[1].self();
    std::vector<std::pair<std::size_t, gossip::ticket>> tickets;
    const auto write = [&](std::size_t i) {
        all.write(i);
        tickets.emplace_back(i, all[i].latest());
    };
    all.disks[1].full = true;
    write(1);
    all.quiesce(1);
    write(1);
    all.run(400ms);
    CHECK(all.ids(0).spare_ids == 0); // the parcel has an update that is not durable
    all.disks[1].full = false;
    write(all.start());
    all.serve(2);
    CHECK(all[2].self() == id);
    write(1);
    write(2);
    for (const auto& each : tickets)
        all.await(
            [&] { return all[each.first].acknowledged(each.second, gossip::by::majority_stored); },
            "an update is not acknowledged");
    all.kill(1);
    all.start_at(1);
    all.serve(1);
    all.check_exact();
    CHECK(all.replica_ids() == 4);
}

TEST_CASE("a leaver passes on all of its spares, over a lossy network too (rule G2)") {
    for (const auto seed : gossip_test::seeds(10)) {
        INFO("JOINERY_SEED=" << seed);
        shops all(5, seed);
        all.net.set_faults({.loss = 300, .duplication = 300});
        for (std::size_t size = 4; size > 0; --size) all.scale_to(size);
        CHECK(all.ids(4).spare_ids == 4);
        all.stop({4}); // the last member has nobody to wait for
        CHECK(all.ids(4).ids_dropped == 5);
    }
}

TEST_CASE("members without the option are sent nothing new (rule G6)") {
    shops all(2);
    all.hands_on = false;
    all.scale_to(4);
    all.hands_on = true;
    all.stop({0, 1});
    all.scale_to(4);
    all.stop({0});
    CHECK(all.ids(all.add()).ids_inherited == 1);
    all.check_exact();
    for (const std::size_t i : {2U, 3U}) {
        const auto counts = all[i].statistics();
        CHECK(counts.refused_unsupported + counts.refused_malformed == 0);
        const auto id = all[i].self();
        all[i].quiesce();
        CHECK((all[i].is_quiet() && all[i].self() == id));
    }
}

TEST_CASE("removing dead members restores the majority (rule G9)") {
    shops all(1);
    all.has_new_names = true;
    all.scale_to(5);
    for (std::size_t i = 1; i < 5; ++i) {
        all.run(1s);
        all.kill(i);
        if (i == 1) all.add();
    }
    all.write(0);
    all.run(100ms);
    const auto is_acknowledged = [&] {
        return all[0].acknowledged(all[0].latest(), gossip::by::majority);
    };
    CHECK_FALSE(is_acknowledged());
    all.await([&] { return all.ids(0).absent_voters == 4 && all[1].live_count() == 1; },
              "the deaths are not noticed");
    all.run(6s);
    CHECK_FALSE(is_acknowledged());
    CHECK(all[0].statistics().replica->majority_overdue == 1);
    for (const char* name : {"n0", "pod5", "stranger"}) CHECK_FALSE(all[0].remove(name));
    CHECK(all.ids(1).absent_voters != 0);
    for (const std::string& name : all[0].absent_voters()) CHECK(all[0].remove(name));
    all.await(is_acknowledged, "the update is not acknowledged");
    all.await([&] { return all.ids(1).absent_voters == 0; }, "the removal does not spread");
    all.kill(0);
    all.kill(1);
    all.has_new_names = false;
    all.start_at(0);
    CHECK_FALSE(all[0].remove("pod5")); // it has had no time to meet anybody
    all.run(6s);
    CHECK(all[0].absent_voters() == std::vector<std::string>{"pod5"});
}

TEST_CASE("a removed member that returns counts in the next partition (rule G9)") {
    shops all(2);
    all.step = 100ms;
    for (int round = 0; round < 2; ++round) {
        all.net.partition({{0}});
        all.await([&] { return all.ids(0).absent_voters == 1; }, "the member does not count");
        CHECK(all[0].remove("n1"));
        CHECK(all.ids(0).absent_voters == 0);
        all.settle();
    }
    CHECK(all.replica_ids() == 2);
}

TEST_CASE("any party may die at any datagram of a handover (rule G4)") {
    constexpr std::size_t witness = 0, keeper = 1, leaver = 2, heir = 3;
    for (const auto seed : gossip_test::seeds(2)) {
        INFO("JOINERY_SEED=" << seed);
        shops all(1, seed);
        all.kill(witness); // it returns without the option, and so keeps no spare
        all.hands_on = false;
        all.start_at(witness);
        all.serve(witness);
        all.hands_on = true;
        all.scale_to(3);
        all.settle();
        all.serving = {leaver, keeper, witness}; // the last is the seed
        all.net.set_faults({.loss = 300, .duplication = 300, .delay_min = 2ms, .delay_max = 9ms});
        all.net.capture(100'000);
        all.step = 2ms;
        all.write(leaver);
        all.quiesce(leaver);
        const auto finish_without = [&](std::size_t victim) {
            shops rest = all;
            rest.step = 50ms;
            rest.kill(victim);
            if (victim != heir && rest.net.size() > heir) rest.serve(heir);
            if (victim != leaver) rest.serve(leaver);
            rest.net.set_faults({});
            rest.start_at(victim);
            rest.serve(victim);
            rest.add();
            rest.check_exact();
        };
        const std::ptrdiff_t stride = joinery_test::divisor() == 1 ? 1 : 10;
        std::ptrdiff_t seen = 0;
        all.await(
            [&] {
                if (all.handover_datagrams() >= seen + stride) {
                    seen = all.handover_datagrams();
                    for (std::size_t i = keeper; i < all.net.size(); ++i) finish_without(i);
                }
                if (all.net.size() == heir && all[leaver].is_quiet()) all.start();
                return all.net.size() > heir && all[heir].caught_up();
            },
            "the handover does not end");
        CHECK(seen >= 5);
    }
}

TEST_CASE("ids stop growing while members are replaced under load") {
    for (const bool scales : {false, true}) {
        shops all(scales ? 3 : 10);
        all.is_loaded = true;
        all.replace(times(10'000, scales ? 18 : 6), scales ? 17 : 3);
        all.check_exact();
        CHECK(all.replica_ids() < all.starts);
        CHECK(all.replica_ids() <= 2 * all.most_processes());
    }
}

TEST_CASE("a parcel and the flags of a handover have their documented bytes") {
    const auto bytes = [](auto... each) { return std::vector{static_cast<std::byte>(each)...}; };
    const auto estate = bytes(0);
    CHECK(gossip::detail::parcel{{0x0807060504030201}, 300, estate}.encoded() ==
          bytes(3, 1, 2, 3, 4, 5, 6, 7, 8, 0xac, 2, 0));
    CHECK(gossip::detail::parcel{{0x0807060504030201}, 300, estate, {}, true}.encoded() ==
          bytes(7, 3, 1, 2, 3, 4, 5, 6, 7, 8, 0xac, 2, 0));
    CHECK_FALSE(gossip::detail::parcel::decoded(bytes(3, 1, 2, 3, 4, 5, 6, 7, 8, 0xac)));
    CHECK_FALSE(gossip::detail::parcel::decoded(bytes(7, 7, 1, 2, 3, 4, 5, 6, 7, 8, 1)));
    using flags = gossip::detail::handover_flags;
    const auto written = [](std::uint8_t flag) {
        gossip::detail::own_words words;
        words.handover = flag;
        wire::writer w;
        words.write(w);
        return w.bytes()[5];
    };
    CHECK(bytes(written(flags::keeps_spares), written(flags::has_spare),
                written(flags::quiesced)) == bytes(8, 16, 32));
}

} // namespace handover_test
