// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/fleet.hpp"

#include <doctest/doctest.h>

#include <optional>

namespace leaving_test {

using namespace gossip_test;
using fleet::add;
using fleet::network;
using fleet::settled;
using fleet::size_at;

namespace {

std::optional<gossip::event> handed_over(network& net, std::size_t node, gossip::duration within) {
    std::optional<gossip::event> found;
    const auto has_come = [&] {
        for (const auto& each : take_events(net.engine(node)))
            if (each.kind == event_kind::handed_over) found = each;
        return found.has_value();
    };
    net.run_until(has_come, within);
    return found;
}

} // namespace

TEST_CASE("a member that has said goodbye serves an update above a datagram") {
    network net = settled(5, 1);
    add(net, 4, std::string(5000, 'x'));
    net.engine(4).leave();
    net.run_for(2s);
    CHECK(size_at(net, 0) == 1);
}

TEST_CASE("two that leave together do not hand over to each other") {
    for (const std::uint64_t seed : scenario_seeds()) {
        INFO("JOINERY_SEED=" << seed);
        network net = settled(5, seed);
        net.partition({{3, 4}});
        add(net, 4, "only here");
        net.engine(3).leave(5s);
        net.engine(4).leave(5s);
        CHECK_FALSE(handed_over(net, 4, 1s));
        net.heal();
        const auto done = handed_over(net, 4, 4s);
        REQUIRE(done);
        CHECK(done->name < member_name(3));
        net.stop(3);
        net.stop(4);
        CHECK(net.run_until([&] { return size_at(net, 0) == 1; }, 10s));
    }
}

TEST_CASE("the time for leaving is the one that was given") {
    SUBCASE("shorter than an interval") {
        network net = settled(3, 1, [](auto& settings, auto) { settings.interval = 10s; });
        net.partition({{2}});
        add(net, 2, "only here");
        net.engine(2).leave(1s);
        CHECK_FALSE(handed_over(net, 2, 900ms));
        CHECK(handed_over(net, 2, 200ms));
    }
    SUBCASE("for ever") {
        network net = settled(3, 1);
        net.partition({{2}});
        add(net, 2, "only here");
        net.engine(2).leave((gossip::duration::max)());
        CHECK_FALSE(handed_over(net, 2, 60s));
        net.heal();
        CHECK(handed_over(net, 2, 60s));
    }
    SUBCASE("before the first tick") {
        network net = settled(3, 1);
        net.add(member_address(3), fleet::engine(fleet::config_of(3), 9));
        add(net, 3, "at once");
        net.engine(3).leave(5s);
        CHECK(handed_over(net, 3, 5s).value().name != "");
    }
    SUBCASE("a pause counts") {
        network net = settled(3, 1);
        net.partition({{2}});
        add(net, 2, "only here");
        net.engine(2).leave(5s);
        net.run_for(1ms);
        net.pause(2, 4s);
        CHECK_FALSE(handed_over(net, 2, 4900ms));
        CHECK(handed_over(net, 2, 200ms));
    }
}

} // namespace leaving_test
