// SPDX-License-Identifier: Apache-2.0
// Engines whose program never calls expire on its expiring maps.
#include "../support/members.hpp"

#include <crdt/expiring_map.hpp>
#include <crdt/struct.hpp>
#include <gossip/engine.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace auto_expiry_test {

using namespace gossip_test;
namespace crdt = joinery::crdt;

namespace {

constexpr std::uint64_t today_ms = 1'800'000'000'000;
constexpr std::uint64_t hour_ms = 3'600'000;
constexpr std::uint64_t day_ms = 24 * hour_ms;

using token_map = crdt::expiring_map<int, int, hour_ms>;
struct archive {
    token_map events;
};
struct service {
    token_map tokens;
    archive nested;
};
using engine = gossip::engine<service>;

engine start(std::size_t node, std::uint64_t incarnation = 1, bool auto_expire = true) {
    return {{.name = member_name(node),
             .incarnation = incarnation,
             .seeds = {member_address(0), member_address(1)},
             .auto_expire = auto_expire},
            node};
}
testing::network<engine> two_engines() {
    testing::network<engine> net(1);
    for (const std::size_t node : up_to(2)) net.add(member_address(node), start(node));
    net.run_for(5s);
    return net;
}
void put(engine& at, int key, std::uint64_t ms, std::uint64_t end_ms = ~std::uint64_t{0}) {
    at.update(&service::tokens,
              [&](auto& map, auto me) { return map.put(me, at.next_stamp(ms), key, 0, end_ms); });
}
void put_event(engine& at, int key, std::uint64_t ms) {
    at.update(&service::nested, [&](archive& all, auto me) {
        return archive{all.events.put(me, ms << 16U, key, 0)};
    });
}
/// Both engines observe a wall clock that runs from `ms` on. Returns where it ends.
std::uint64_t pass(testing::network<engine>& net, std::uint64_t ms, std::chrono::seconds length) {
    for (; length > 0s; length -= 1s, ms += 1000) {
        for (const std::size_t node : up_to(2)) net.engine(node).observe_wall(ms);
        net.run_for(1s);
    }
    return ms;
}

} // namespace

TEST_CASE("entries expire by the wall clock, within a second of their end") {
    engine anna = start(0);
    anna.observe_wall(today_ms);
    put(anna, 1, today_ms);
    put(anna, 2, today_ms, today_ms + 5000);
    anna.observe_wall(today_ms + 4999);
    CHECK(anna.state().tokens.size() == 2);
    anna.observe_wall(today_ms + 5000);
    CHECK(anna.state().tokens.size() == 1);
    anna.observe_wall(today_ms + hour_ms);
    CHECK(anna.state().tokens.size() == 1);
    anna.observe_wall(today_ms + hour_ms + 1000);
    CHECK(anna.state().tokens.empty());
}

TEST_CASE("each field follows the wall clock only once it has got a stamp near it") {
    engine anna = start(0);
    anna.observe_wall(today_ms);
    put(anna, 1, today_ms);
    put_event(anna, 1, today_ms - 30 * day_ms);
    anna.observe_wall(today_ms + day_ms);
    CHECK(anna.state().tokens.empty());
    CHECK(anna.state().nested.events.size() == 1);
    put_event(anna, 2, today_ms + day_ms);
    anna.observe_wall(today_ms + day_ms + 1000);
    CHECK(anna.state().nested.events.entries() == std::vector{std::pair{2, 0}});
}

TEST_CASE("a map is left to a program that expires it, or that has turned expiry off") {
    for (const bool is_off : {false, true}) {
        engine anna = start(0, 1, !is_off);
        anna.observe_wall(today_ms);
        put(anna, 1, today_ms);
        if (!is_off)
            anna.update(&service::tokens, [](auto& map, auto me) { return map.expire(me, 1); });
        put(anna, 2, today_ms);
        anna.observe_wall(today_ms + day_ms);
        CHECK(anna.state().tokens.size() == 2);
    }
}

TEST_CASE("a program's expire stops it even if the horizon is further already") {
    engine anna = start(0);
    anna.observe_wall(today_ms);
    put(anna, 1, today_ms);
    anna.observe_wall(today_ms + 40'000);
    REQUIRE(anna.state().tokens.horizon() == today_ms + 40'000);
    anna.update(&service::tokens, [](auto& map, auto me) { return map.expire(me, today_ms); });
    anna.observe_wall(today_ms + day_ms);
    CHECK(anna.state().tokens.size() == 1);
}

TEST_CASE("after a restart, a program that has expired a map has a minute to go on with that") {
    const auto expire_late = [](auto& map, auto me) { return map.expire(me, today_ms - day_ms); };
    engine before = start(0);
    before.update(&service::tokens, expire_late);
    put(before, 1, today_ms - 2 * hour_ms);
    for (const bool goes_on : {true, false}) {
        engine anna = start(0);
        anna.restore(before.snapshot(), 2);
        anna.observe_wall(today_ms);
        put(anna, 2, today_ms);
        anna.observe_wall(today_ms + 30'000);
        if (goes_on) anna.update(&service::tokens, expire_late);
        anna.observe_wall(today_ms + 60'000);
        CHECK(anna.state().tokens.contains(1) == goes_on);
    }
}

TEST_CASE("a snapshot says which fields follow the wall clock, and a load starts no other") {
    engine anna = start(0, 1, /*auto_expire=*/false);
    put_event(anna, 1, today_ms - day_ms);
    put_event(anna, 2, today_ms);
    engine upgraded = start(0);
    upgraded.restore(anna.snapshot(), 2);
    upgraded.observe_wall(today_ms);
    put(upgraded, 1, today_ms);
    upgraded.observe_wall(today_ms + 1000);

    engine restarted = start(0);
    restarted.restore(upgraded.snapshot(), 3);
    restarted.observe_wall(today_ms + day_ms);
    CHECK(restarted.state().tokens.empty());
    CHECK(restarted.state().nested.events.size() == 2);
}

TEST_CASE("members that have joined after the last write expire it too, and then fall silent") {
    auto net = two_engines();
    put(net.engine(0), 1, today_ms);
    std::uint64_t ms = pass(net, today_ms, 100s);
    for (const std::size_t node : up_to(2)) {
        net.restart(node, start(node, 2));
        ms = pass(net, ms, 15s);
    }
    CHECK(net.engine(0).state().tokens.size() == 1);
    ms = pass(net, ms + hour_ms, 2s);
    CHECK(net.engine(0).state().tokens.empty());

    const auto root = net.engine(0).root();
    pass(net, ms, 70s);
    CHECK(net.engine(0).root() == root);
}

TEST_CASE("a clock that no peer agrees with expires nothing early") {
    auto net = two_engines();
    put(net.engine(0), 1, today_ms);
    std::uint64_t ms = pass(net, today_ms, 5s);
    SUBCASE("it jumps") {}
    SUBCASE("it is wrong from a start") {
        const auto snapshot = net.engine(1).snapshot();
        net.restart(1, start(1, 2));
        net.engine(1).restore(snapshot, 3);
    }
    for (const std::uint64_t end = ms + 100'000; ms < end; ms += 1000) {
        net.engine(0).observe_wall(ms);
        net.engine(1).observe_wall(ms + day_ms);
        net.run_for(1s);
    }
    CHECK(net.engine(1).state().tokens.size() == 1);
    CHECK(count_of(take_events(net.engine(1)), event_kind::clock_ahead_of_peers) == 1);
    CHECK(count_of(take_events(net.engine(0)), event_kind::clock_ahead_of_peers) == 0);
    ms = pass(net, ms, 2s);
    put(net.engine(1), 2, ms);
    pass(net, ms, 2s);
    CHECK(net.engine(0).state().tokens.size() == 2);
}

TEST_CASE("a member whose peers are gone expires by its own clock") {
    auto net = two_engines();
    put(net.engine(0), 1, today_ms);
    pass(net, today_ms, 5s);
    net.stop(1);
    net.engine(0).observe_wall(today_ms + day_ms);
    net.run_for(15s);
    CHECK(net.engine(0).state().tokens.empty());
}

TEST_CASE("observe_wall inside an update starts no other update") {
    engine anna = start(0);
    anna.observe_wall(today_ms);
    put(anna, 1, today_ms);
    anna.update(&service::tokens, [&](auto& map, auto me) {
        anna.observe_wall(today_ms + day_ms);
        CHECK(map.size() == 1);
        return map.put(me, anna.next_stamp(today_ms + day_ms), 2, 0);
    });
    anna.tick({});
    CHECK(anna.state().tokens.entries() == std::vector{std::pair{2, 0}});
}

TEST_CASE("without observe_wall, the time of next_stamp guards against a fast clock") {
    auto net = two_engines();
    put(net.engine(0), 1, today_ms);
    net.run_for(2s);
    net.engine(1).update(&service::tokens,
                         [](auto& map, auto me) { return map.expire(me, today_ms + day_ms); });
    net.run_for(2s);
    CHECK(net.engine(0).state().tokens.size() == 1);
}

TEST_CASE("ticks advance that time, so later writes arrive and entries expire") {
    auto net = two_engines();
    put(net.engine(0), 1, today_ms, today_ms + 100'000);
    net.run_for(90s);
    put(net.engine(1), 2, today_ms + 90'000);
    net.run_for(1s);
    CHECK(net.engine(0).state().tokens.size() == 2);
    net.run_for(11s);
    CHECK(net.engine(0).state().tokens.size() == 1);
}

} // namespace auto_expiry_test
