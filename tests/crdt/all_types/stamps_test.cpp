// SPDX-License-Identifier: Apache-2.0
#include <crdt/detail/shared/overruling.hpp>
#include <crdt/event_log.hpp>
#include <crdt/expiring_map.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/rewind_stamps.hpp>
#include <crdt/tree.hpp>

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
