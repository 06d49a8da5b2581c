// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Keys and elements that are equal and have other bytes: names in which case does not count.
#include <algorithm>
#include <array>
#include <cctype>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include <crdt/expiring_map.hpp>
#include <crdt/g_map.hpp>
#include <crdt/g_set.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/max_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <testing/laws.hpp>

#include "../../cases.hpp"

namespace equal_keys_test {

namespace crdt = joinery::crdt;
using joinery::testing::rng;

namespace {

struct login {
    std::string text;

    std::string folded() const {
        std::string all = text;
        std::transform(all.begin(), all.end(), all.begin(),
                       [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
        return all;
    }
    friend bool operator==(const login& a, const login& b) { return a.folded() == b.folded(); }
    friend auto operator<=>(const login& a, const login& b) { return a.folded() <=> b.folded(); }
    template <class Archive>
    void serialize(Archive& archive) {
        archive(text);
    }
};

// One of four names, in one of eight ways.
login drawn(rng& random) {
    login name{"abc"};
    name.text += static_cast<char>('w' + random.below(4));
    for (std::size_t i = 0; i < 3; ++i)
        if (random.chance(1, 2)) name.text[i] = static_cast<char>(name.text[i] - 'a' + 'A');
    return name;
}

// A key that is spelled anew takes its entries with it to other ids: that is all it breaks, and an
// index that is told of changes() follows.
template <class S, class Step>
void check_laws(Step step) {
    const std::set<std::string> local{"fragments_claim_their_dots", "answers_repair",
                                      "index_follows"};
    const auto result =
        joinery::testing::check_laws<S>({.cases = joinery_test::share_of(2000U)}, step);
    for (const auto& failure : result.failures)
        CHECK_MESSAGE(local.contains(failure.law), result.text());
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
        rng random(seed);
        const joinery::testing::random_history<S> history(step, random);
        S state = history.replicas[0];
        auto index = joinery::testing::entry_laws<S>::live(state);
        for (const S* other : {&history.replicas[1], &history.replicas[2]}) {
            crdt::changes(state, *other,
                          [&](crdt::entry_id id, const joinery::wire::digest&,
                              const joinery::wire::digest& now) {
                              index.erase(id);
                              if (!now.zero()) index.emplace(id, now);
                          });
            state.merge(*other);
            CHECK_MESSAGE(index == joinery::testing::entry_laws<S>::live(state), "seed ", seed);
        }
        // A change of one's own keeps the keys as they are spelled here.
        const S delta = step(state, crdt::replica_id{9}, random);
        crdt::touched(state, delta, [&](crdt::entry_id id, const joinery::wire::digest& now) {
            index.insert_or_assign(id, now);
        });
        CHECK_MESSAGE(index == joinery::testing::entry_laws<S>::live(state), "seed ", seed);
    }
}

// An index follows merges by changes(), and updates by cancelled() and touched(), as an engine's.
template <class S, class Step>
void check_index(Step step) {
    using joinery::wire::digest;
    const auto live = joinery::testing::entry_laws<S>::live;
    for (std::uint64_t seed = 1; seed <= joinery_test::share_of(4000U); ++seed) {
        CAPTURE(seed);
        rng random(seed);
        std::array<S, 3> states;
        for (int turn = 0; turn < 60; ++turn) {
            const auto who = static_cast<std::size_t>(random.below(3));
            S& state = states[who];
            auto index = live(state);
            const auto set = [&](crdt::entry_id id, const digest& now) {
                index.erase(id);
                if (!now.zero()) index.emplace(id, now);
            };
            const S other = states[(who + 1) % 3];
            if (random.chance(1, 3)) {
                crdt::changes(state, other, [&](auto id, const digest& old, const digest& now) {
                    CHECK(old == (index.contains(id) ? index.at(id) : digest{}));
                    set(id, now);
                });
                state.merge(other);
            } else {
                S delta = step(state, crdt::replica_id{who + 1}, random);
                while (random.chance(1, 3))
                    crdt::extend(delta, step(state, crdt::replica_id{who + 1}, random));
                if (!crdt::cancelled(state, delta, set)) continue;
                crdt::touched(state, delta, set);
            }
            REQUIRE(index == live(state));
        }
    }
}

using logins = crdt::or_set<login>;

logins change_logins(logins& s, crdt::replica_id self, rng& random) {
    return random.chance(1, 3) ? s.remove(self, drawn(random)) : s.add(self, drawn(random));
}

} // namespace

TEST_CASE("of equal elements the lesser bytes stay, by all laws") {
    using set = crdt::g_set<login>;
    check_laws<set>(
        [](set& s, crdt::replica_id self, rng& random) { return s.add(self, drawn(random)); });
    using most = crdt::max_register<login>;
    check_laws<most>(
        [](most& s, crdt::replica_id self, rng& random) { return s.assign(self, drawn(random)); });
    set a, b;
    a.add({1}, {"bob"});
    b.add({2}, {"Bob"});
    CHECK(a != b);
    a.merge(b);
    b.merge(a);
    CHECK(a == b);
    CHECK(a.elements().begin()->text == "Bob");
    CHECK(a.size() == 1);
}

TEST_CASE("of equal keys the lesser bytes stay, by all laws") {
    using written = crdt::lww_map<login, int>;
    check_laws<written>([](written& s, crdt::replica_id self, rng& random) {
        const auto stamp = random.below(8);
        const auto name = drawn(random);
        return random.chance(1, 3) ? s.erase(self, stamp, name)
                                   : s.put(self, stamp, name, static_cast<int>(random.below(3)));
    });
    using counts = crdt::g_map<login, crdt::g_map<login, crdt::max_register<int>>>;
    check_laws<counts>([](counts& s, crdt::replica_id self, rng& random) {
        return s.update(self, drawn(random), [&](auto& inner, crdt::replica_id id) {
            return inner.update(id, drawn(random), [&](auto& most, crdt::replica_id who) {
                return most.assign(who, static_cast<int>(random.below(5)));
            });
        });
    });
}

TEST_CASE("the key of an expiring_map has the bytes of its winning write, by all laws") {
    using timed = crdt::expiring_map<login, int, 2>;
    check_laws<timed>([](timed& s, crdt::replica_id self, rng& random) {
        // The last step of check_laws takes nothing away.
        if (self.value != 9 && random.chance(1, 4)) return s.expire(self, random.below(8));
        const auto stamp = random.below(8) << 16U;
        return s.put(self, stamp, drawn(random), 1);
    });
}

TEST_CASE("an index follows a set and a map whose equal keys have other bytes") {
    check_index<logins>(change_logins);
    using groups = crdt::or_map<login, logins>;
    check_index<groups>([](groups& s, crdt::replica_id self, rng& random) {
        if (random.chance(1, 5)) return s.erase(self, drawn(random));
        return s.update(self, drawn(random), [&](logins& members, auto id) {
            return change_logins(members, id, random);
        });
    });
}

TEST_CASE("equal sets have equal entries, whichever spelling came first") {
    logins a, b;
    for (int n = 0; n < 100; ++n) {
        a.add({1}, {std::to_string(n) + 'a'});
        b.add({2}, {std::to_string(n) + 'A'});
    }
    const auto live = joinery::testing::entry_laws<logins>::live;
    CHECK(live(crdt::join(a, b)) == live(crdt::join(b, a)));
}

} // namespace equal_keys_test
