// SPDX-License-Identifier: Apache-2.0
#include "../support/fleet.hpp"

#include <doctest/doctest.h>

namespace hosts_test {

using namespace gossip_test;
using fleet::add;
using fleet::network;
using fleet::settled;
using fleet::size_at;

TEST_CASE("an engine whose loop runs every two seconds works, and says so once") {
    network net = settled(3, 1);
    const auto turns = [&](int count, std::size_t updates) {
        for (int turn = 0; turn < count; ++turn) {
            for (std::size_t each = 0; each < updates; ++each)
                add(net, 2, std::string(1000, 'x') + std::to_string(size_at(net, 2)));
            net.run_for(1us);
            net.pause(2, 2s);
            net.run_for(2s);
        }
    };
    turns(50, 10);
    turns(10, 0);
    CHECK(size_at(net, 0) == 500);
    net.stop(1);
    turns(150, 0);
    CHECK(net.engine(2).live_count() == 1);
    CHECK(net.engine(2).statistics().health > 0);
    CHECK(count_of(take_events(net.engine(2)), event_kind::called_late) == 1);
}

TEST_CASE("one long pause is no slow loop") {
    network net = settled(3, 1);
    for (int each = 0; each < 5; ++each) {
        net.pause(2, 5s);
        net.run_for(30s);
    }
    CHECK(net.engine(2).statistics().membership.stalls == 5);
    CHECK(count_of(take_events(net.engine(2)), event_kind::called_late) == 0);
}

TEST_CASE("a member that is back at another address is not reported dead") {
    const network before = settled(4, 1);
    for (auto gap = 2000ms; gap < 6000ms; gap += 100ms) {
        INFO("back after " << gap.count() << " ms");
        network net = before;
        net.stop(3);
        net.run_for(gap);
        auto moved = fleet::config_of(3);
        moved.address = member_address(9);
        moved.incarnation = 1;
        net.add(moved.address, fleet::engine(moved, 99));
        net.run_for(20s);
        for (std::size_t node = 0; node < 3; ++node) {
            CHECK(take_events(net.engine(node)).back().kind != event_kind::member_down);
            CHECK(net.engine(node).members().size() == 3);
        }
    }
}

TEST_CASE("all seeds are greeted at once") {
    const auto all_seeds = [](gossip::config& settings, std::size_t count) {
        for (std::size_t node = 2; node < count; ++node)
            settings.seeds.push_back(member_address(node));
    };
    SUBCASE("a fixed list, over a network that loses some") {
        network net = fleet::started(20, 1, [&](auto& settings, auto) {
            settings.membership = false;
            all_seeds(settings, 20);
        });
        net.set_faults({100, 0, 10ms, 10ms});
        CHECK(net.run_until([&] { return all_see(net, up_to(20)); }, 8s));
    }
    SUBCASE("most of them are not there") {
        for (const std::uint64_t seed : {1U, 2U, 3U}) {
            network net = fleet::started(2, seed, [&](auto& each, auto) { all_seeds(each, 60); });
            CHECK(net.run_until([&] { return all_see(net, up_to(2)); }, 300ms));
        }
    }
}

TEST_CASE("payload that fills the queue keeps no ping out") {
    network net = settled(6, 1, [](auto& settings, auto) {
        settings.max_outgoing = 64;
        settings.bulk_bytes = 20'000;
    });
    for (int each = 0; each < 1000; ++each)
        add(net, 0, std::string(1000, 'x') + std::to_string(each));
    REQUIRE(net.run_until([&] { return size_at(net, 5) == 1000; }, 300s));
    CHECK(net.engine(0).statistics().dropped_outgoing > 0);
    for (std::size_t node = 0; node < 6; ++node)
        CHECK(net.engine(node).statistics().membership.probes_failed == 0);
}

TEST_CASE("engines with datagrams of different sizes come in sync") {
    network net = settled(2, 1, [](auto& settings, std::size_t node) {
        settings.max_datagram = node == 0 ? 1400 : 600;
    });
    for (std::size_t each = 0; each < 200; ++each)
        add(net, each % 2, std::string(900, 'x') + std::to_string(each));
    CHECK(net.run_until([&] { return size_at(net, 0) == 200 && size_at(net, 1) == 200; }, 60s));
}

} // namespace hosts_test
