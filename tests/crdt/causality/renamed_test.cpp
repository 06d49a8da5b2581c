// SPDX-License-Identifier: Apache-2.0
#include <crdt/bounded_counter.hpp>
#include <crdt/detail/shared/estate.hpp>
#include <crdt/event_log.hpp>
#include <crdt/ew_flag.hpp>
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/g_set.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/pn_counter.hpp>
#include <crdt/rw_set.hpp>
#include <crdt/struct.hpp>
#include <crdt/version_vector.hpp>
#include <gossip/random.hpp>

#include <doctest/doctest.h>

#include <cstdint>
#include <string>

namespace renamed_test {

namespace crdt = joinery::crdt;
using crdt::replica_id;
using rng = joinery::gossip::random;

namespace {

using tags = crdt::or_set<std::string>;

struct all_types {
    BOOST_HANA_DEFINE_STRUCT(all_types, (tags, added), (crdt::rw_set<std::uint32_t>, marked),
                             (crdt::mv_register<std::string>, said), (crdt::ew_flag, on),
                             (crdt::g_counter, hits), (crdt::pn_counter, total),
                             (crdt::bounded_counter, stock), (crdt::g_set<std::uint32_t>, seen),
                             (crdt::version_vector, events),
                             (crdt::lww_map<std::string, std::uint32_t>, last),
                             (crdt::g_map<std::string, crdt::pn_counter>, totals),
                             (crdt::or_map<std::string, tags>, rooms),
                             (crdt::event_log<std::string>, log));
    bool operator==(const all_types&) const = default;
};

// One change of one field; returns its delta.
all_types change(all_types& s, replica_id self, rng& random) {
    all_types delta;
    const auto number = static_cast<std::uint32_t>(random.below(5));
    const std::string text = std::to_string(number);
    const auto stamp = random.next() >> 20U;
    switch (random.below(16)) {
        case 0: delta.added = s.added.add(self, text); break;
        case 1: delta.added = s.added.remove(self, text); break;
        case 2: delta.marked = s.marked.add(self, number); break;
        case 3: delta.marked = s.marked.remove(self, number); break;
        case 4: delta.said = s.said.assign(self, text); break;
        case 5: delta.on = random.chance(1, 2) ? s.on.enable(self) : s.on.disable(self); break;
        case 6: delta.hits = s.hits.increment(self, number); break;
        case 7: delta.total = s.total.increment(self, number); break;
        case 8: delta.total = s.total.decrement(self, number); break;
        case 9: delta.stock = s.stock.increment(self, number); break;
        case 10: delta.seen = s.seen.add(self, number); break;
        case 11: delta.events = s.events.increment(self); break;
        case 12: delta.last = s.last.put(self, stamp, text, number); break;
        case 13:
            delta.totals = s.totals.update(self, text, [&](auto& total, replica_id id) {
                return total.increment(id, 1 + number);
            });
            break;
        case 14:
            delta.rooms = s.rooms.update(self, text, [&](auto& room, replica_id id) {
                return room.add(id, std::to_string(random.below(3)));
            });
            break;
        default:
            delta.log = random.chance(1, 3) ? s.log.remove(self, stamp, text)
                                            : s.log.append(self, stamp, text);
    }
    return delta;
}

} // namespace

TEST_CASE("what a replica did since a state, renamed, is what another one would have done") {
    const replica_id first{111}, other{222}, next{333};
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
        INFO("seed " << seed);
        rng random(seed);
        all_types before;
        for (auto n = random.below(40); n > 0; --n)
            change(before, random.chance(1, 2) ? first : other, random);
        all_types delta, mine = before, expected = before;
        rng again = random;
        const auto changes = random.below(40);
        for (std::uint64_t n = 0; n < changes; ++n) crdt::merge(delta, change(mine, first, random));
        again.next();
        for (std::uint64_t n = 0; n < changes; ++n) change(expected, next, again);
        CHECK(crdt::join(before, delta) == mine);
        const auto renamed = crdt::renamed(delta, before, first, next);
        const auto moved = crdt::join(before, renamed);
        CHECK(moved == expected);
        CHECK(crdt::join(moved, before) == moved);
        CHECK(crdt::renamed(delta, before, other, next) == delta);
    }
}

TEST_CASE("an estate has the dots, stamps and rights of its id, not the work of others (rule G3)") {
    const auto leaver = replica_id::of("leaver", 1), other = replica_id::of("other", 1);
    all_types expected;
    expected.added.add(leaver, "removed");
    expected.added.remove(other, "removed");
    expected.hits.increment(leaver);
    expected.last.put(leaver, 7, "own", 1);
    expected.stock.increment(other, 5);
    expected.stock.transfer(other, leaver, 3, expected.stock);
    all_types state = expected;
    state.added.add(other, "foreign");
    state.hits.increment(other);
    state.last.put(other, 8, "foreign", 1);
    state.seen.add(leaver, 1);
    CHECK(crdt::estate(state, leaver) == expected);
}

} // namespace renamed_test
