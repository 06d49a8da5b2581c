// SPDX-License-Identifier: Apache-2.0
// What a mutator takes away is known by its delta, so that an index of all entries follows.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include <doctest/doctest.h>

#include <crdt/entries.hpp>
#include <crdt/g_map.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/rw_set.hpp>
#include <crdt/struct.hpp>
#include <testing/random_history.hpp>

namespace cancelled_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using joinery::testing::rng;

namespace {

using index = std::map<crdt::entry_id, wire::digest>;

template <class S>
index index_of(const S& s) {
    index all;
    crdt::for_each_entry(s, [&](crdt::entry_id id, const wire::digest& v) { all[id] = v; });
    return all;
}

// False if all entries have to be looked at.
template <class S>
bool follow(index& all, const S& s, const S& delta) {
    const auto set = [&](crdt::entry_id id, const wire::digest& version) {
        if (version.zero())
            all.erase(id);
        else
            all[id] = version;
    };
    if (!crdt::cancelled(s, delta, set)) return false;
    crdt::touched(s, delta, set);
    return true;
}

struct shop {
    BOOST_HANA_DEFINE_STRUCT(shop, (crdt::or_set<std::string>, names), (crdt::rw_set<int>, barred),
                             (crdt::mv_register<std::string>, motto),
                             (crdt::or_map<std::string, crdt::or_set<int>>, shelves),
                             (crdt::g_map<int, crdt::or_set<int>>, rooms));
    [[maybe_unused]] friend bool operator==(const shop&, const shop&) = default;
};

shop change(shop& s, crdt::replica_id self, rng& random) {
    shop delta;
    const int n = static_cast<int>(random.below(6)), m = static_cast<int>(random.below(4));
    const auto name = std::to_string(n);
    const auto put = [&](auto& set, auto id) {
        return random.below(2) == 0 ? set.add(id, m) : set.remove(id, m);
    };
    switch (random.below(10)) {
        case 0: delta.names = s.names.add(self, name); break;
        case 1: delta.names = s.names.remove(self, name); break;
        case 2: delta.names = s.names.clear(self); break;
        case 3: delta.barred = s.barred.add(self, n); break;
        case 4: delta.barred = s.barred.remove(self, n); break;
        case 5: delta.motto = s.motto.assign(self, name); break;
        case 6: delta.motto = s.motto.clear(self); break;
        case 7: delta.shelves = s.shelves.update(self, name, put); break;
        case 8: delta.shelves = s.shelves.erase(self, name); break;
        default: delta.rooms = s.rooms.update(self, n, put); break;
    }
    return delta;
}

} // namespace

TEST_CASE("an index of all entries follows whatever a mutator takes away") {
    for (std::uint64_t seed = 1; seed <= 60; ++seed) {
        INFO("seed ", seed);
        rng random(seed);
        shop all[2];
        index followed;
        for (int i = 0; i < 150; ++i) {
            auto delta = change(all[0], crdt::replica_id{1}, random);
            while (random.chance(1, 2)) crdt::extend(delta, change(all[0], {1}, random));
            REQUIRE(follow(followed, all[0], delta));
            REQUIRE(followed == index_of(all[0]));
            const auto other = change(all[1], crdt::replica_id{2}, random);
            if (random.below(3) != 0) continue;
            // Elements with several dots, from both.
            crdt::merge(all[0], other);
            if (random.below(4) == 0) crdt::merge(all[0], all[1]);
            followed = index_of(all[0]);
        }
    }
}

TEST_CASE("a delta that is not as the mutator returned it says that it does not know") {
    crdt::or_set<int> set, twice;
    for (int n = 0; n < 1000; ++n) set.add({1}, n);
    const auto nothing = [](crdt::entry_id, const wire::digest&) {};
    auto delta = set.remove({1}, 5);
    CHECK(crdt::cancelled(set, delta, nothing));
    CHECK(crdt::cancelled(set, crdt::or_set<int>(delta), nothing));
    CHECK(!crdt::cancelled(set, wire::decode<crdt::or_set<int>>(wire::encode(delta)), nothing));
    twice.merge(delta);
    CHECK(!crdt::cancelled(set, twice, nothing));
    delta.merge(set.remove({1}, 6));
    CHECK(!crdt::cancelled(set, delta, nothing));
    CHECK(crdt::cancelled(set, set.clear({1}), nothing));
    for (int n = 0; n < 17'000; ++n) set.add({1}, n);
    CHECK(!crdt::cancelled(set, set.clear({1}), nothing));
}

} // namespace cancelled_test
