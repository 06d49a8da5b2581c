// SPDX-License-Identifier: Apache-2.0
#include "../support/members.hpp"

#include <crdt/g_counter.hpp>
#include <gossip/engine.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <utility>

// The settings that choose which parts of an engine run, and with whom.
namespace parts_test {

using namespace gossip_test;

namespace {

using engine = gossip::engine<joinery::crdt::g_counter>;

struct trio {
    explicit trio(gossip::config settings, bool seeded = true) {
        settings.incarnation = 1;
        if (seeded) settings.seeds = {member_address(0), member_address(1)};
        for (std::size_t node = 0; node < 3; ++node) {
            settings.name = member_name(node);
            settings.address = member_address(node);
            net.add(settings.address, engine(settings, node));
        }
        net.run_for(10s);
    }
    void count() {
        net.engine(0).update([](auto& all, auto self) { return all.increment(self); });
    }
    bool all_have(unsigned n) const {
        return net.engine(1).state().value() == n && net.engine(2).state().value() == n;
    }
    std::uint64_t sum(std::uint64_t gossip::statistics::* of) const {
        return net.engine(0).statistics().*of + net.engine(1).statistics().*of +
               net.engine(2).statistics().*of;
    }

    testing::network<engine> net{1};
};

} // namespace

TEST_CASE("repair alone brings an update to everybody") {
    gossip::config settings;
    settings.membership = settings.dissemination = false;
    trio all(settings);
    all.count();
    all.net.run_for(5s);
    CHECK(all.all_have(1));
    CHECK(all.sum(&gossip::statistics::items_received) == 0);
}

TEST_CASE("dissemination alone brings updates, and not what a snapshot has") {
    gossip::config settings;
    settings.membership = settings.repair = false;
    trio all(settings);
    all.count();
    all.net.run_for(1s);
    CHECK(all.all_have(1));
    engine copy = all.net.engine(0);
    copy.update([](auto& state, auto self) { return state.increment(self); });
    all.net.engine(0).catch_up(1); // catching up would compare the states
    all.net.engine(0).restore(copy.snapshot(), 2);
    all.net.run_for(30s);
    CHECK(all.all_have(1));
    CHECK(all.sum(&gossip::statistics::repair_sessions) == 0);
}

TEST_CASE("dissemination alone brings what was written during a partition") {
    gossip::config settings;
    settings.membership = settings.repair = false;
    trio all(settings);
    all.net.partition({{0}});
    all.count();
    all.net.run_for(30s);
    all.net.heal();
    CHECK(all.net.run_until([&] { return all.all_have(1); }, 30s));
}

TEST_CASE("updates within the staleness travel as one, and none waits longer") {
    gossip::config settings;
    settings.staleness = 70ms;
    trio all(settings);
    const auto before = all.net.bytes_sent();
    for (int each = 0; each < 1000; ++each) {
        all.count();
        all.net.run_for(1ms);
    }
    const auto made = [&] { return all.sum(&gossip::statistics::items_made); };
    all.net.run_for(49ms);
    CHECK(made() == 15); // at 0, 70, ... 980 ms
    all.net.run_for(2ms);
    CHECK(made() == 16);
    CHECK(all.net.run_until([&] { return all.all_have(1000); }, 200ms));
    CHECK(all.net.bytes_sent() - before < 1000 * 8);
}

TEST_CASE("an engine that leaves does not wait for the staleness") {
    gossip::config settings;
    settings.staleness = 1min;
    settings.repair = false;
    trio all(settings);
    all.count();
    all.net.run_for(1s);
    all.count();
    all.net.run_for(1s);
    CHECK(all.all_have(1));
    all.net.engine(0).leave();
    all.net.run_for(1s);
    CHECK(all.all_have(2));
}

TEST_CASE("new seeds are greeted at once and tried again, and former ones are left alone") {
    trio all({}, false);
    all.net.stop(2);
    all.net.engine(0).set_seeds({member_address(1), member_address(2), "nobody:1"});
    all.net.run_for(100ms);
    CHECK(all.net.engine(0).live_count() == 1);
    all.net.restart(2, std::as_const(all.net).engine(2));
    all.net.engine(0).set_seeds({member_address(2)});
    const auto vain = all.net.counts().unreachable;
    all.net.run_for(1min);
    CHECK(all.net.engine(0).live_count() == 2);
    CHECK(all.net.counts().unreachable == vain);
}

TEST_CASE("an engine that leaves in vain counts its updates, also without dissemination") {
    gossip::config settings;
    settings.dissemination = false;
    trio all(settings);
    all.net.partition({{0}});
    all.count();
    all.net.engine(0).leave(100ms);
    all.net.run_for(500ms);
    const auto last = take_events(all.net.engine(0)).back();
    CHECK(last.kind == event_kind::handed_over);
    CHECK(last.amount == 1);
}

TEST_CASE("a staleness of more than a day is refused") {
    gossip::config settings;
    settings.name = "anna";
    settings.staleness = 24h;
    CHECK_NOTHROW(engine(settings, 1));
    settings.staleness += 1ns;
    CHECK_THROWS_AS(engine(settings, 1), std::invalid_argument);
}

TEST_CASE("a silent peer of a fixed list is shown as suspect") {
    gossip::config settings;
    settings.membership = false;
    trio all(settings);
    all.net.stop(1);
    all.net.run_for(30s);
    CHECK(all.net.engine(0).members().front().status == gossip::member_status::suspect);
}

} // namespace parts_test
