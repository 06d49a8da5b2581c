// SPDX-License-Identifier: Apache-2.0
#include "../support/scenario.hpp"

#include <doctest/doctest.h>

#include <utility>

namespace event_test {

using namespace gossip_test;
using gossip::event_kind;

namespace {

network pair_of(const gossip::config& first, const gossip::config& second) {
    network net(8);
    net.add(address_of(0), engine(first, 1));
    net.add(address_of(1), engine(second, 2));
    return net;
}

std::vector<gossip::event> events_of(engine& at, event_kind kind) {
    std::vector<gossip::event> all;
    while (auto each = at.poll_event())
        if (each->kind == kind) all.push_back(std::move(*each));
    return all;
}

void write_motto(engine& on, std::uint64_t stamp, const std::string& text) {
    on.update(&shared_state::motto,
              [&](auto& motto, auto self) { return motto.assign(self, stamp, text); });
}

} // namespace

TEST_CASE("merges are told with their deltas, and the deltas alone rebuild the state") {
    gossip::config telling = config_of(1, 2);
    telling.report_merges = true;
    network net = pair_of(config_of(0, 2), telling);
    for (std::uint32_t each = 0; each < 50; ++each) {
        net.engine(0).update(&shared_state::seen,
                             [&](auto& set, auto self) { return set.add(self, each); });
        net.engine(0).update(&shared_state::tags, [&](auto& set, auto self) {
            return each % 3 == 2 ? set.remove(self, "b") : set.add(self, each % 3 == 0 ? "a" : "b");
        });
        net.run_for(20ms);
    }
    REQUIRE(net.run_until([&] { return in_sync(net); }, 30s));
    shared_state rebuilt;
    const auto told = events_of(net.engine(1), event_kind::merged);
    for (const gossip::event& each : told) {
        shared_state delta;
        REQUIRE(wire::decode_nested(each.delta, delta, {}, wire::unknown_fields::refuse));
        CHECK(crdt::merge(rebuilt, delta));
        CHECK(each.name == "node0");
    }
    CHECK(!told.empty());
    CHECK(rebuilt == std::as_const(net).engine(1).state());
    CHECK(events_of(net.engine(0), event_kind::merged).empty());
}

TEST_CASE("a stamp too far ahead is refused until the wall clock has caught up") {
    auto first = config_of(0, 2), second = config_of(1, 2);
    SUBCASE("with repair") {}
    SUBCASE("by pulling it again") { first.repair = second.repair = false; }
    network net = pair_of(first, second);
    const std::uint64_t wall = 1'000'000;
    net.engine(1).observe_wall(wall);
    net.run_for(2s);
    const std::uint64_t far = wall + 200'000;
    write_motto(net.engine(0), far << 16U, "from the future");
    net.engine(0).update(&shared_state::hits,
                         [](auto& hits, auto self) { return hits.increment(self, 4); });
    net.run_for(10s);
    const auto& late = std::as_const(net).engine(1);
    CHECK(late.state().motto.value() == nullptr);
    CHECK(late.state().hits.value() == 4);
    CHECK(!events_of(net.engine(1), event_kind::clock_too_far_ahead).empty());
    CHECK(late.statistics().refused_clock > 0);
    CHECK(late.statistics().refused_clock < 20);
    net.engine(1).observe_wall(far);
    net.engine(0).update(&shared_state::hits,
                         [](auto& all, auto self) { return all.increment(self); });
    CHECK(net.run_until([&] { return in_sync(net); }, 60s));
    CHECK(*late.state().motto.value() == "from the future");
}

TEST_CASE("old stamps are always fine") {
    network net = pair_of(config_of(0, 2), config_of(1, 2));
    net.engine(1).observe_wall(1'000'000'000);
    write_motto(net.engine(0), 1, "from the past");
    CHECK(net.run_until([&] { return std::as_const(net).engine(1).state().motto.value(); }, 10s));
    CHECK(std::as_const(net).engine(1).statistics().refused_clock == 0);
}

TEST_CASE("two engines of one name and incarnation are told of") {
    gossip::config same = config_of(1, 2);
    same.name = "node0";
    network net = pair_of(config_of(0, 2), same);
    net.run_for(5s);
    for (std::size_t node = 0; node < 2; ++node) {
        CHECK(events_of(net.engine(node), event_kind::id_clash).size() == 1);
        CHECK(!net.engine(node).displaced());
    }
}

TEST_CASE("a member that comes, falls silent and comes again is told of each time") {
    network net = pair_of(config_of(0, 2), config_of(1, 2));
    net.run_for(3s);
    auto up = events_of(net.engine(0), event_kind::member_up);
    REQUIRE(up.size() == 1);
    CHECK(up[0].name == "node1");
    CHECK(up[0].address == address_of(1));
    net.stop(1);
    net.run_for(60s);
    CHECK(events_of(net.engine(0), event_kind::member_down).size() == 1);
    gossip::config again = config_of(1, 2);
    again.incarnation = 2;
    net.restart(1, engine(again, 3));
    net.run_for(20s);
    up = events_of(net.engine(0), event_kind::member_up);
    CHECK(up.size() == 1);
    CHECK(std::as_const(net).engine(0).members().at(0).incarnation == 2);
}

TEST_CASE("an engine restarted empty under its old incarnation reports it and reuses no number") {
    network net = pair_of(config_of(0, 2), config_of(1, 2));
    const auto hit = [&](std::uint64_t times) {
        net.engine(0).update(&shared_state::seen, [&](auto& set, auto self) {
            return set.add(self, static_cast<std::uint32_t>(times));
        });
    };
    for (std::uint64_t each = 0; each < 10; ++each) {
        hit(each);
        net.run_for(1ms);
    }
    net.run_for(2s);
    net.stop(0);
    net.restart(0, engine(config_of(0, 2), 9));
    hit(100);
    net.run_for(5s);
    CHECK(!events_of(net.engine(0), event_kind::id_reused).empty());
    // Under a number that was used before it would count as one that has come.
    const auto before = std::as_const(net).engine(1).statistics();
    hit(101);
    net.run_for(100ms);
    CHECK(std::as_const(net).engine(1).statistics().items_received == before.items_received + 1);
    CHECK(std::as_const(net).engine(1).statistics().items_duplicate == before.items_duplicate);
    CHECK(net.run_until([&] { return in_sync(net); }, 60s));
    CHECK(std::as_const(net).engine(1).state().seen.size() == 12);
}

TEST_CASE("an idle cluster is nearly silent") {
    network net(12);
    constexpr std::size_t nodes = 10;
    for (std::size_t node = 0; node < nodes; ++node)
        net.add(address_of(node), engine(config_of(node, nodes), node));
    net.engine(3).update(&shared_state::hits,
                         [](auto& hits, auto self) { return hits.increment(self, 1); });
    net.run_for(20s);
    REQUIRE(in_sync(net));
    const std::uint64_t before = net.bytes_sent();
    net.run_for(100s);
    const std::uint64_t each_second = (net.bytes_sent() - before) / 100 / nodes;
    MESSAGE("bytes a second and node: " << each_second);
    CHECK(each_second < 4000);
}

TEST_CASE("the next stamp is later than own, received and restored ones") {
    network net = pair_of(config_of(0, 2), config_of(1, 2));
    const std::uint64_t wall = 1'000'000, written = (wall + 500'000) << 16U;
    write_motto(net.engine(0), written, "by a clock that is ahead");
    REQUIRE(net.run_until([&] { return in_sync(net); }, 10s));
    engine restored(config_of(0, 2), 3);
    restored.restore(net.engine(0).snapshot(), 2);
    for (engine* each : {&net.engine(0), &net.engine(1), &restored}) {
        CHECK(each->next_stamp(wall) == written + 1);
        CHECK(each->next_stamp(wall) == written + 2);
    }
    restored.observe_wall(written >> 16U);
    restored.next_stamp(1000 * wall); // a time in the wrong unit is not remembered
    CHECK(restored.next_stamp(wall) == written + 3);
}

} // namespace event_test
