// SPDX-License-Identifier: Apache-2.0
#include <crdt/detail/shared/overruling.hpp>
#include <crdt/event_log.hpp>
#include <crdt/expiring_map.hpp>
#include <crdt/hybrid_clock.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/rewind_stamps.hpp>
#include <crdt/tree.hpp>
#include <crdt/unordered_lww_map.hpp>

#include <doctest/doctest.h>

#include <cstdint>
#include <string>

namespace stamps_test {

namespace crdt = joinery::crdt;

namespace {

constexpr crdt::replica_id me{1};
constexpr crdt::stamp_t at(std::uint64_t ms) { return ms << 16U; }

template <class S>
crdt::overruling against(const S& state, const S& delta) {
    crdt::overruling found;
    found.add(state, delta);
    return found;
}
template <class S, class Write>
void check_older_write(Write write) {
    S state;
    CHECK(against(state, write(state, at(9))).greatest() == 0);
    CHECK(against(state, write(state, at(5))).drops == at(9));
}
template <class S, class Write>
void check_raised_write(Write write) {
    S state;
    write(state, at(9));
    S peer = state;
    const auto now = crdt::hybrid_clock().tick(5);
    CHECK(peer.merge(write(state, now)));
    CHECK(peer == state);
    CHECK(state.max_stamp() == at(9) + 1);
    CHECK(!peer.merge(write(state, crdt::stamp_t{now})));

    write(state, ~crdt::stamp_t{0});
    peer = state;
    CHECK_THROWS_AS(write(state, now), crdt::clock_exhausted);
    CHECK(peer == state);
}
using sessions = crdt::expiring_map<int, int, 100>;

} // namespace

TEST_CASE("each stamped type names the stamp that a write has lost to") {
    check_older_write<crdt::lww_register<int>>([](auto& s, auto t) { return s.assign(me, t, 1); });
    check_older_write<crdt::lww_map<int, int>>([](auto& s, auto t) { return s.erase(me, t, 1); });
    check_older_write<sessions>([](auto& s, auto t) { return s.put(me, t, 1, 1); });
    check_older_write<crdt::tree<int>>([](auto& s, auto t) { return s.move(me, t, 1, {}); });
    check_older_write<crdt::event_log<std::string>>(
        [](auto& s, auto t) { return s.assign(me, t, "a", {}); });
}

TEST_CASE("a write with a clock's stamp replaces one of a clock that is ahead") {
    using table = crdt::unordered_lww_map;
    using map = crdt::lww_map<int, int>;
    using cell = crdt::lww_register<int>;
    check_raised_write<cell>([](auto& s, auto t) { return s.assign(me, t, 1); });
    check_raised_write<cell>([](auto& s, auto t) { return s.assign(me, t, 1, {}); });
    check_raised_write<map>([](auto& s, auto t) { return s.put(me, t, 1, 1); });
    check_raised_write<map>([](auto& s, auto t) { return s.erase(me, t, 1); });
    check_raised_write<table>([](auto& s, auto t) { return s.put(me, t, "a", "b"); });
    check_raised_write<table>([](auto& s, auto t) { return s.erase(me, t, "a"); });
    check_raised_write<sessions>([](auto& s, auto t) { return s.put(me, t, 1, 1); });
    check_raised_write<sessions>([](auto& s, auto t) { return s.erase(me, t, 1); });
    check_raised_write<crdt::tree<int>>([](auto& s, auto t) { return s.move(me, t, 1, {}); });
    check_raised_write<crdt::tree<int>>([](auto& s, auto t) { return s.erase(me, t, 1); });
    check_raised_write<crdt::event_log<std::string>>(
        [](auto& s, auto t) { return s.assign(me, t, "a", {}); });
}

TEST_CASE("a raised write spreads the fast clock's time to no other key, and to no deadline") {
    crdt::hybrid_clock clock;
    sessions all;
    all.put(me, at(5000), 1, 1);
    const sessions stale = all;
    all.put(me, clock.tick(1000), 1, 2);
    all.put(me, clock.tick(1000), 2, 2);
    CHECK(all.stamp(2) == at(1000) + 1);
    CHECK(all.expires_at(1) == all.expires_at(2));

    all.expire(me, 1101);
    all.merge(stale);
    CHECK(all.empty());
}

TEST_CASE("a horizon overrules a put that has expired or ended at birth") {
    sessions all;
    all.expire(me, 1000);
    CHECK(against(all, all.put(me, at(899), 1, 1)).drops == at(1000));
    CHECK(against(all, all.put(me, at(900), 2, 1)).greatest() == 0);
    CHECK(against(all, all.put(me, at(900), 3, 1, 1000)).hides == at(1000));
    CHECK(against(all, all.put(me, at(900), 4, 1, 900)).greatest() == 0); // as its writer meant
}

TEST_CASE("rewinding keeps the values and earlier stamps, and lets writes win again") {
    sessions all;
    all.expire(me, 1000);
    all.put(me, at(1000), 1, 1);
    all.put(me, at(1000), 2, 1, 0);
    crdt::rewind_stamps(all, 500);
    CHECK(all.max_stamp() == at(500));
    all.put(me, at(500), 3, 1);
    CHECK(all.size() == 2);

    crdt::lww_map<int, int> flags;
    flags.put(me, at(1000), 1, 1);
    flags.put(me, at(100), 2, 1);
    crdt::rewind_stamps(flags, 500);
    CHECK(flags.stamp(1) == at(500));
    CHECK(flags.stamp(2) == at(100));
}

} // namespace stamps_test
