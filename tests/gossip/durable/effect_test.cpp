// SPDX-License-Identifier: Apache-2.0
// A write takes effect or its caller is told: wrong clocks, large values and rolled-back disks.
#include "../support/replica_cluster.hpp"
#include "../support/shop_replica.hpp"

#include <gossip/detail/shared/stored_replica.hpp>
#include <gossip/prometheus.hpp>

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace effect_test {

namespace gossip = joinery::gossip;
using gossip::event_kind;
using gossip_test::shop_state;
using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t today_ms = 1'800'000'000'000;

struct shops : gossip_test::replica_cluster<gossip_test::shop_replica> {
    std::array<std::uint64_t, 3> wall_ms{today_ms, today_ms, today_ms};
    std::uint32_t orders = 0;

    explicit shops(std::size_t max_blob = 0, bool checks = false) {
        expect = 3;
        step = 20ms;
        configure = [=](gossip::config& settings) {
            if (max_blob != 0) settings.max_blob = max_blob;
            settings.check_updates = checks;
        };
        add(3);
        each_step = [this] {
            for (std::size_t i = 0; i < 3; ++i) net.engine(i).observe_wall(wall_ms[i]);
        };
        run(3s);
    }
    void set_clocks(std::size_t count, std::uint64_t ahead_ms) {
        for (std::size_t i = 0; i < count; ++i) wall_ms[i] = today_ms + ahead_ms;
        each_step();
    }
    gossip::ticket put(std::uint32_t key, const std::string& value, std::size_t at = 0) {
        const auto stamp = net.engine(at).next_stamp(wall_ms[at]);
        return net.engine(at).update(&shop_state::names, [&](auto& names, auto me) {
            return names.put(me, stamp, key, value);
        });
    }
    void put_at(joinery::crdt::stamp_t stamp, std::uint32_t key = 1) {
        net.engine(0).update(&shop_state::names,
                             [&](auto& names, auto me) { return names.put(me, stamp, key, ""); });
    }
    std::string get(std::size_t at, std::uint32_t key) {
        const std::string* found = net.engine(at).state().names.find(key);
        return found == nullptr ? "" : *found;
    }
    bool is_stored(gossip::ticket of, std::size_t at = 0) {
        return run_until(
            [&] { return net.engine(at).acknowledged(of, gossip::by::majority_stored); }, 6s);
    }
    bool catches_up(std::size_t i) {
        return run_until([&] { return net.engine(i).caught_up(); }, 120s);
    }
    bool reports_stamps_ahead() {
        const auto text = gossip::to_prometheus(net.engine(0).statistics(), "n0");
        return text.find("replica_stamps_ahead{node=\"n0\"} 1") != std::string::npos;
    }
    void order(int count) {
        for (; count > 0; --count) gossip_test::order(net.engine(0), ++orders);
        run(600ms);
    }
    void restart_cut_off() {
        net.partition({{0}});
        restart(0);
    }
    // An update of each field, which replaces name 1, closes an order and is too large.
    void check_refusal(std::size_t at = 0) {
        auto& replica = net.engine(at);
        const auto stamp = replica.next_stamp(today_ms);
        const auto too_large = [&](shop_state& shop, joinery::crdt::replica_id me) {
            return shop_state{shop.names.put(me, stamp, 1, std::string(5000, 'x')),
                              shop.open.remove(me, orders), shop.orders.increment(me)};
        };
        const auto seen = [&] {
            return std::tuple(replica.state(), replica.root(), replica.self(), replica.latest(),
                              replica.feed_end());
        };
        const auto before = seen();
        REQUIRE_THROWS_AS(replica.update(too_large), gossip::value_too_large);
        REQUIRE((seen() == before));
    }
    // As a replica with a higher limit does.
    void store_oversized() {
        const auto usual = std::exchange(configure, [](gossip::config&) {});
        restart_cut_off();
        put(1, std::string(5000, 'x'));
        run(1s);
        configure = usual;
        restart(0);
        net.heal();
        REQUIRE(get(0, 1).size() == 5000);
    }
    // Three orders reach only n0 and n1. Then all stop, and the disk of n0 loses them.
    void roll_back_past_a_majority() {
        order(30);
        const auto image = disks[0].disk;
        net.partition({{2}});
        order(3);
        for (std::size_t i = 0; i < 3; ++i) net.stop(i);
        disks[0].disk = image;
        net.heal();
    }
    void heal_and_count() {
        net.heal();
        const auto agrees = [&] {
            return net.engine(0).root() == net.engine(1).root() &&
                   net.engine(0).root() == net.engine(2).root();
        };
        REQUIRE(run_until(agrees, 60s));
        CHECK(static_cast<std::uint64_t>(net.engine(1).state().orders.value()) == orders);
        CHECK(net.engine(1).state().open.size() == orders - orders / 3);
    }
};

} // namespace

TEST_CASE("a write that loses to a stamp in the future is refused, and wins once that is near") {
    for (const std::size_t wrong : {1U, 3U}) {
        shops all(0, wrong == 3);
        all.set_clocks(wrong, 300'000);
        all.put(1, "on");
        all.run(1s);
        all.set_clocks(3, 0);
        all.run(1s);
        CHECK(all.told(0, event_kind::clock_too_far_ahead) == 1);
        CHECK(all.reports_stamps_ahead());
        const auto before = all[0].root();
        CHECK_THROWS_AS(all.put(1, "off"), gossip::write_overruled);
        CHECK(all[0].root() == before);
        CHECK(all.is_stored(all.put(2, "another key")));
        CHECK(all.get(1, 1) != "off");

        all.set_clocks(3, 250'000);
        CHECK(!all.reports_stamps_ahead());
        CHECK(all.is_stored(all.put(1, "off")));
        CHECK(all.get(0, 1) == "off");
    }
}

TEST_CASE("a healthy member refuses a write that a peer's stamp in the future will replace") {
    shops all;
    all.set_clocks(1, 300'000);
    all.put(1, "on");
    all.run(1s);
    all.set_clocks(1, 0);
    CHECK_THROWS_AS(all.put(1, "off", 1), gossip::write_overruled);
    CHECK(all.is_stored(all.put(2, "another key", 1), 1));
    for (const std::size_t i : {1U, 0U}) {
        all.restart(i);
        all.run(5s);
        CHECK_THROWS_AS(all.put(1, "off", 1), gossip::write_overruled);
    }
    SUBCASE("until the stamp is near") { all.set_clocks(3, 250'000); }
    SUBCASE("until that peer has a new disk") { all.restart_empty(0); }
    all.run(10s);
    CHECK(all.is_stored(all.put(1, "last", 1), 1));
    all.set_clocks(3, 400'000);
    all.heal_and_count();
    CHECK(all.get(0, 1) == "last");
}

TEST_CASE("a peer's stamp that is years ahead blocks no key") {
    shops all;
    all.set_clocks(1, today_ms);
    all.put(1, "on");
    all.run(1s);
    CHECK(all.is_stored(all.put(1, "off", 1), 1));
}

TEST_CASE("an old write loses without an exception unless a wrong clock is the cause") {
    shops all;
    SUBCASE("logical stamps") {
        all.put_at(2);
        CHECK_NOTHROW(all.put_at(1));
    }
    SUBCASE("stamps in nanoseconds") {
        all.put_at(today_ms * 1'000'000);
        CHECK_NOTHROW(all.put_at((today_ms - 1) * 1'000'000));
    }
    SUBCASE("no wall clock") {
        all.restart(0);
        all.put_at(~std::uint64_t{0});
        CHECK_NOTHROW(all.put_at(today_ms << 16U));
        CHECK_THROWS_AS(all.put(1, "later"), joinery::crdt::clock_exhausted);
    }
    SUBCASE("another key has a stamp in the future") {
        all.put_at((today_ms + 300'000) << 16U, 2);
        const auto early = all[0].next_stamp(today_ms);
        all.put(1, "overtakes it");
        CHECK_NOTHROW(all.put_at(early));
    }
}

TEST_CASE("a stamp that check_updates has refused is not reported as the state's") {
    shops all(0, true);
    CHECK_THROWS_AS(all.put_at(today_ms * 1'000'000), std::logic_error);
    CHECK(!all.reports_stamps_ahead());
}

TEST_CASE("the other changes of an overruled update stand, and are replicated") {
    shops all;
    all.set_clocks(3, 300'000);
    all.put(1, "on");
    all.run(1s);
    all.set_clocks(3, 0);
    CHECK_THROWS_AS(all.order(1), gossip::write_overruled);
    all.heal_and_count();
}

TEST_CASE("a peer does not confirm a write that it has dropped for a stamp in the future") {
    shops all;
    all.net.partition({{2}});
    all.set_clocks(2, 300'000);
    REQUIRE(all.is_stored(all.put(1, "on")));
    all.set_clocks(2, 0);
    all.net.heal();
    CHECK(!all.is_stored(all.put(1, "off", 2), 2));
    CHECK(all.is_stored(all.put(2, "another key", 2), 2));
}

TEST_CASE("an update that peers refuse does not hold up later acknowledgements") {
    shops all;
    all.set_clocks(1, 300'000);
    const auto early = all.put(1, "on");
    CHECK(!all.is_stored(early));
    all.set_clocks(1, 0);
    all.each_step = [&] { CHECK(!all[0].acknowledged(early, gossip::by::majority_stored)); };
    for (const std::uint32_t key : {2U, 3U}) CHECK(all.is_stored(all.put(key, "later")));
}

TEST_CASE("a new member takes no stamp in the future that only one of its peers has") {
    shops all;
    all.set_clocks(1, 300'000);
    all.put(1, "on");
    all.set_clocks(1, 0);
    all.restart_empty(2);
    all.run(10s);
    CHECK(all.get(2, 1).empty());
}

TEST_CASE("a value of more than a megabyte is replicated, also to a member with a new disk") {
    shops all;
    CHECK(all.is_stored(all.put(1, std::string(1'100'000, 'x'))));
    CHECK(all.is_stored(all.put(2, "small")));
    all.restart_empty(0);
    CHECK(all.catches_up(0));
    CHECK(all.get(0, 1).size() == 1'100'000);
}

TEST_CASE("a value that outgrows max_blob throws, and other writes and readiness go on") {
    shops all(4000);
    const auto grow = [&] { return all.put(1, all.get(0, 1) + std::string(1500, 'x')); };
    CHECK(all.is_stored(grow()));
    CHECK(all.is_stored(grow()));
    CHECK_THROWS_AS(grow(), gossip::value_too_large);
    CHECK(all.is_stored(all.put(2, "in the same turn")));
    CHECK(all.get(0, 1).size() == 3000);
    all.store_oversized();
    CHECK(all.is_stored(all.put(3, "later")));
    all.net.stop(0);
    all.put(4, "meanwhile", 1);
    all.run(1s);
    all.restart(0);
    CHECK(all.catches_up(0));
    CHECK(all.get(0, 4) == "meanwhile");
    all.restart_empty(2);
    CHECK(all.catches_up(2));
    CHECK(all.is_stored(all.put(1, "small again")));
    all.heal_and_count();
}

TEST_CASE("beside a value above max_blob, members catch up under constant writes too") {
    shops all(4000);
    all.store_oversized();
    all.step = 100ms;
    all.each_step = [&] { all.put(2, "busy", 1); };
    for (const std::size_t i : {2U, 2U, 2U, 0U}) {
        all.run(1s);
        all.restart(i);
        CHECK_MESSAGE(all.catches_up(i), i);
    }
}

TEST_CASE("an update that every member refuses at once changes nothing") {
    shops all(4000);
    all.order(5);
    for (std::size_t i = 0; i < 3; ++i) all.check_refusal(i);
    all.order(1);
    all.restart(0);
    all.heal_and_count();
    CHECK(all.get(0, 1) == "order 1");
}

TEST_CASE("a refusal changes nothing amid snapshots, full disks, restarts and rollbacks") {
    for (const bool rereads : {false, true}) {
        shops all(4000);
        auto& disk = all.disks[0];
        auto image = disk.disk;
        for (int step = 1; step <= 240; ++step) {
            INFO(rereads << " " << step);
            if (step % 80 == 30) image = disk.disk;
            if (step % 80 == 40) disk.disk = image;
            if (step % 40 == 0) all.restart(0);
            if (step == 170) all.restart_empty(0);
            if (rereads) all[0].set_record_reader([&] { return disk.records(); });
            disk.full = step % 50 > 44;
            all.orders = static_cast<std::uint32_t>(all.chance.below(80));
            gossip_test::order(all[all.chance.below(2)], all.orders);
            disk.sync(all[0], all.chance, all.chance.below(4));
            all.disks[1].sync(all[1], all.chance);
            all.net.run_for(40ms);
            all.check_refusal();
        }
    }
}

TEST_CASE("a value near max_blob is either refused or replicated") {
    shops all(4000);
    all.restart(0);
    for (std::size_t size = 3920; size < 4000; size += 4) {
        try {
            const auto made = all.put(1, std::string(size, 'x'));
            CHECK(all.is_stored(made));
        } catch (const gossip::value_too_large&) {
            CHECK(all.get(0, 1).size() < size);
        }
    }
}

TEST_CASE("a refusal loses nothing if the disk cannot be read back") {
    shops all(4000);
    all[0].set_record_reader([] { return std::vector<gossip::stored_record>(); });
    all.order(5);
    CHECK_THROWS_AS(all.put(1, std::string(5000, 'x')), gossip::value_too_large);
    CHECK(all.get(0, 2) == "order 2");
    CHECK(all.told(0, event_kind::item_too_large) == 1);
    CHECK(!all.is_stored(all[0].latest()));
}

TEST_CASE("with check_updates a value above max_blob changes nothing") {
    shops all(4000, true);
    CHECK_THROWS_AS(all.put(1, std::string(5000, 'x')), gossip::value_too_large);
    CHECK(all[0].state() == shop_state{});
}

TEST_CASE(
    "a replica without peers refuses a value above max_blob too, and keeps its other writes") {
    for (unsigned variant = 0; variant < 8; ++variant) {
        INFO(variant);
        shops all(4000, (variant & 1U) != 0);
        all.expect = (variant & 2U) != 0 ? 1 : 0;
        all.seeds = {};
        all.net.partition({{0}});
        all.restart_empty(0);
        all.order(5);
        if ((variant & 4U) != 0) all.restart(0);
        all.order(2);
        all.check_refusal();
        all.order(1);
        all.heal_and_count();
    }
}

TEST_CASE("updates after a rollback count once, however many starts they span (rule I5)") {
    int lost = 3, each_run = 2, starts = 2;
    bool leaves = false;
    SUBCASE("fewer were lost than are written") {}
    SUBCASE("more were lost") { lost = 20; }
    SUBCASE("the log is compacted") { each_run = 60; }
    SUBCASE("it stops in order") { leaves = true; }
    SUBCASE("many starts") { starts = 11; }
    shops all;
    all.order(150); // so that later orders close none of the lost ones
    const auto image = all.disks[0].disk;
    all.order(lost);
    all.disks[0].disk = image;
    all.restart_cut_off();
    for (; starts > 0; --starts) {
        all.order(each_run);
        if (leaves) all[0].leave();
        all.run(100ms);
        all.restart_cut_off();
    }
    all.heal_and_count();
    CHECK(all.told(0, event_kind::new_incarnation) == 1);
}

TEST_CASE("updates that were sent count once, although a rolled-back disk has them as unsent") {
    shops all;
    all.order(20);
    all.restart_cut_off();
    all.order(2);
    const auto image = all.disks[0].disk;
    all.heal_and_count();
    all.order(3);
    all.disks[0].disk = image;
    all.restart_cut_off();
    all.order(4);
    all.restart_cut_off();
    all.heal_and_count();
}

TEST_CASE("unsent updates that return through a copy of the disk count once (rule I5)") {
    for (unsigned variant = 0; variant < 16; ++variant) {
        const bool is_backup = (variant & 1U) != 0, writes_on = (variant & 2U) != 0;
        const bool restarts = (variant & 4U) != 0, awaits_nobody = (variant & 8U) != 0;
        INFO(variant);
        shops all;
        all.order(5);
        const auto id = all[0].self();
        if (awaits_nobody) all.expect = 1;
        all.restart_cut_off();
        all.order(10);
        const auto records = all.disks[0].records();
        all.disks[1].restore(is_backup ? gossip::stored_replica<shop_state>(records).backup()
                                       : records);
        if (writes_on) all.order(2);
        if (restarts) all.restart_cut_off();
        all.expect = 3;
        all.restart(1);
        all.heal_and_count();
        all.run(1s);
        CHECK(all[0].self() == id);
        CHECK(all.told(0, event_kind::writes_in_doubt) == 0);
    }
}

TEST_CASE("a rollback is noticed although the first member to answer lags (rule I4)") {
    shops all;
    all.each_step = [] {};
    all.roll_back_past_a_majority();
    for (const std::size_t i : {2U, 0U}) all.restart(i);
    all.order(10);
    all.restart(1);
    all.heal_and_count();
}

TEST_CASE("no write is lost although the only member that knows better answers late (rule I4)") {
    for (unsigned variant = 0; variant < 8; ++variant) {
        const bool was_cut_off = (variant & 1U) != 0, writes_late = (variant & 2U) != 0;
        const bool is_rolled_back = (variant & 4U) != 0;
        INFO(variant);
        shops all;
        all.each_step = [] {};
        if (is_rolled_back) all.roll_back_past_a_majority();
        all.net.partition({{1}});
        for (const std::size_t i : {2U, 0U}) all.restart(i);
        if (was_cut_off) all.restart(1);
        if (writes_late) all.run(3s);
        all.order(10);
        CHECK(all.is_stored(all[0].latest()));
        all.net.heal();
        if (!was_cut_off) all.restart(1);
        all.heal_and_count();
        CHECK(all.told(0, event_kind::new_incarnation) == (is_rolled_back ? 1 : 0));
    }
}

TEST_CASE("a further process does not answer in place of the member that knows better (rule I4)") {
    shops all;
    all.each_step = [] {};
    all.roll_back_past_a_majority();
    for (const std::size_t i : {2U, 0U}) all.restart(i);
    all.add(1);
    all.run(10s);
    all.order(10);
    all.restart(1);
    all.heal_and_count();
}

TEST_CASE("a member that was replaced under a new name keeps no id waiting for good") {
    shops all;
    all.each_step = [] {};
    all.order(1);
    const auto first = all[0].self();
    all.net.stop(2);
    bool has_seen_it = true;
    SUBCASE("while this one ran") {}
    SUBCASE("while this one was down") {
        all.net.stop(0);
        has_seen_it = false;
    }
    all.add(1);
    all.run(30s);
    all.restart(0);
    all.run(70s);
    const auto settled = all[0].self();
    CHECK((settled == first) == has_seen_it);
    CHECK(all.told(0, event_kind::new_incarnation) == (has_seen_it ? 0 : 1));
    all.order(1);
    all.restart(0);
    all.run(3s);
    CHECK(all[0].self() == settled);
}

TEST_CASE("a first member's image from before its peers loses no write") {
    gossip_test::replica_cluster<gossip_test::shop_replica> all;
    all.step = 50ms;
    all.seeds = {"n0"};
    std::uint32_t orders = 0;
    const auto order = [&](int count) {
        for (; count > 0; --count) gossip_test::order(all[0], ++orders);
        all.run(1s);
    };
    bool is_holder_down = false;
    SUBCASE("it has no update, and the holder is down") { is_holder_down = true; }
    SUBCASE("it finds out that its only seed is itself") {
        all.configure = [](gossip::config& its) {
            if (its.name == "n0") its.address.clear();
        };
    }
    all.add(1);
    all.run(5s);
    order(is_holder_down ? 0 : 5);
    const auto image = all.disks[0].disk;
    all.add(2);
    all.run(5s);
    all.net.partition({{2}});
    order(3);
    if (is_holder_down) all.net.stop(1);
    all.net.stop(0);
    all.run(34s);
    all.disks[0].disk = image;
    all.restart(0);
    if (is_holder_down) all.net.heal();
    all.run(is_holder_down ? 15s : 3s);
    order(10);
    all.net.heal();
    if (is_holder_down) all.restart(1);
    all.run(30s);
    for (std::size_t i = 0; i < 3; ++i) CHECK(all[i].state().orders.value() == orders);
}

TEST_CASE("the backups of a first member count once, whichever its peers are restored from") {
    for (const int early_orders : {0, 5}) {
        INFO(early_orders);
        gossip_test::replica_cluster<gossip_test::shop_replica> all;
        all.step = 50ms;
        all.seeds = {"n0"};
        std::uint32_t orders = 0;
        const auto order_and_back_up = [&](int count) {
            for (; count > 0; --count) gossip_test::order(all[0], ++orders);
            all.run(1s);
            return gossip::stored_replica<shop_state>(all.disks[0].records()).backup();
        };
        all.add(1);
        const auto first = order_and_back_up(early_orders);
        all.restart(0);
        const auto second = order_and_back_up(10);
        all.add(1);
        for (const auto& backup : {first, second}) {
            all.disks[1].restore(backup);
            all.restart(1);
            all.run(15s);
            CHECK(all[0].state().orders.value() == orders);
        }
    }
}

TEST_CASE("a member that has left keeps no id waiting, and a backup has no voters from expect") {
    shops all;
    all.each_step = [] {};
    all.order(1);
    const auto id = all[0].self();
    all[2].leave();
    all.run(2s);
    all.net.stop(2);
    all.expect = 2;
    all.restart(0);
    all.run(3s);
    CHECK(all[0].self() == id);

    gossip_test::replica_cluster<gossip_test::shop_replica> copy;
    copy.seeds = {};
    copy.add(1);
    copy.disks[0].restore(gossip::stored_replica<shop_state>(all.disks[0].records()).backup());
    copy.restart(0);
    gossip_test::order(copy[0], 2);
    const auto is_stored = [&] {
        return copy[0].acknowledged(copy[0].latest(), gossip::by::majority_stored);
    };
    CHECK(copy.run_until(is_stored, 2s));
}

TEST_CASE("a member without seeds is ready only with its id, unless its voters stay away") {
    gossip_test::replica_cluster<gossip_test::shop_replica> all;
    all.seeds = {"n0"};
    all.add(2);
    gossip_test::order(all[0], 1);
    all.run(5s);
    const auto id = all[0].self();
    const auto becomes_ready = [&] {
        return all.run_until([&] { return all[0].caught_up(); }, 15s);
    };
    all.net.stop(0);
    all.run(30s); // so that its peer has declared it dead, and seldom looks for it
    all.restart(0);
    REQUIRE(becomes_ready());
    CHECK(all[0].self() == id);

    all.net.stop(1);
    all.restart(0);
    REQUIRE(becomes_ready());
    CHECK(all[0].self() != id);
    all.run(6s);
    REQUIRE(all[0].remove("n1"));
    all.run(1s);
    CHECK(all[0].self() == id);
}

TEST_CASE("a backup that is taken right after a rollback loses no write when it is restored") {
    shops all;
    all.order(20);
    const auto image = all.disks[0].disk;
    all.order(3);
    all.disks[0].disk = image;
    all.restart_cut_off();
    all.order(2);
    all.disks[0].restore(gossip::stored_replica<shop_state>(all.disks[0].records()).backup());
    all.restart(0);
    all.heal_and_count();
}

TEST_CASE("a restart costs an id only for a write before all members have answered") {
    shops all;
    all.order(1);
    const auto id = all[0].self();
    const auto count_ids = [&] { return all[1].statistics().replica->ids.replica_ids; };
    std::size_t ids = 1;
    SUBCASE("a write after catching up") {
        all.restart(0);
        REQUIRE(all.catches_up(0));
        all.order(1);
    }
    SUBCASE("a write at once") {
        all.restart(0);
        all.order(1);
        ++ids;
    }
    SUBCASE("a member is down") {
        all.net.stop(2);
        all.restart(0);
        REQUIRE(all.run_until([&] { return all[0].caught_up(); }, 3s));
        all.run(60s);
        all.order(1);
        ++ids;
        all.restart(2);
    }
    all.run(5s);
    CHECK(all[0].self() == id);
    all.order(1);
    all.heal_and_count();
    CHECK(count_ids() == ids);
}

TEST_CASE("an id of which others knew more is not resumed after a later restart (rule I5)") {
    shops all;
    all.order(20);
    const auto id = all[0].self();
    const auto image = all.disks[0].disk;
    all.order(3);
    all.disks[0].disk = image;
    for (int starts = 0; starts < 2; ++starts) {
        all.restart(0);
        all.heal_and_count();
        all.run(3s);
        CHECK(all[0].self() != id);
    }
}

TEST_CASE("a founder's disk from before it had peers loses no write either (rule I5)") {
    shops all;
    all.order(20);
    const auto image = all.disks[0].disk;
    all.order(3);
    all.disks[0].disk = image;
    all.expect = 1;
    all.restart_cut_off();
    all.order(5);
    all.heal_and_count();
    CHECK(all.told(0, event_kind::new_incarnation) == 1);
}

TEST_CASE("a second rollback, to an image from after the first, loses no write") {
    shops all;
    all.order(20);
    auto image = all.disks[0].disk;
    all.order(3);
    all.disks[0].disk = image;
    all.restart_cut_off();
    SUBCASE("fewer were written than lost") { all.order(1); }
    SUBCASE("more were written") { all.order(6); }
    image = all.disks[0].disk;
    all.heal_and_count();
    all.disks[0].disk = image;
    all.restart(0);
    all.order(2);
    all.heal_and_count();
}

TEST_CASE("a rollback of both disk and clock loses no write") {
    shops all; // each start is at the same time
    all.order(20);
    const auto image = all.disks[0].disk;
    for (int starts = 0; starts < 4; ++starts) {
        all.restart_cut_off();
        all.order(1);
        all.heal_and_count();
    }
    all.disks[0].disk = image;
    all.restart_cut_off();
    all.order(4);
    all.restart_cut_off();
    all.heal_and_count();
}

TEST_CASE("a crash during the first start leaves nothing that looks like a lost snapshot") {
    shops all;
    for (std::size_t round = 0; round < 40; ++round) {
        all.restart_empty(0);
        all.put(1, std::string(round % 2 == 0 ? 1 : 5000, 'x'));
        all.disks[0].sync(all[0], all.chance, 1);
        all.put(2, "while the snapshot is written");
        all.disks[0].sync(all[0], all.chance, 1);
        all.restart(0);
        REQUIRE(all.told(0, event_kind::new_incarnation) == 0);
    }
}

TEST_CASE("the log of a replica that nobody answers is compacted") {
    shops all;
    all.restart_cut_off();
    for (int n = 0; n < 200; ++n) {
        all.put(1, std::string(100, 'x') + std::to_string(n));
        all.run(20ms);
    }
    all.run(600ms); // a busy log may be longer
    for (const auto& [name, file] : all.disks[0].disk) CHECK(file.bytes.size() < 4000);
    all.restart(0);
    CHECK(all.get(0, 1).ends_with("199"));
}

} // namespace effect_test
