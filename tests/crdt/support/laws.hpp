// SPDX-License-Identifier: Apache-2.0
#pragma once
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <testing/check_steps.hpp>
#include <testing/laws.hpp>

#include "../../cases.hpp"
#include "random_steps.hpp"

namespace joinery::testing {

/// 10,000, of which slow builds take a part; JOINERY_LONG=n runs n times as many.
inline std::uint64_t law_cases() {
    const char* times = std::getenv("JOINERY_LONG");
    return joinery_test::share_of(10'000U) *
           (times == nullptr ? 1 : std::max<std::uint64_t>(std::strtoull(times, nullptr, 10), 1));
}

// Moved into itself, a state of any shape is what it was.
template <class T>
void check_self_moves() {
    for (std::uint64_t seed = 1; seed <= 100; ++seed) {
        rng random(seed);
        const random_history<T> history(random_step<T>{}, random);
        for (const T& before : history.replicas) {
            T state = before;
            T& same = state;
            state = std::move(same);
            CHECK_MESSAGE(state == before, "seed ", seed);
            crdt::merge(state, before); // what it keeps beside its value is as it was, too
            CHECK_MESSAGE(wire::encode(state) == wire::encode(before), "seed ", seed);
        }
    }
}

// The deltas of mutators, joined, explain what they did: else an engine would search for the rest.
template <class T>
void check_footprints() {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        rng random(seed);
        T state{};
        for (int update = 0; update < 10; ++update) {
            const crdt::replica_id self{1 + random.below(2)};
            const crdt::footprint<T> earlier(state, self);
            T delta = random_step<T>{}(state, self, random);
            while (random.chance(1, 2)) crdt::merge(delta, random_step<T>{}(state, self, random));
            CHECK_MESSAGE(earlier.explains(state, delta), "seed ", seed);
        }
    }
}

// A visitor that keeps the keys of some entries, as an engine keeps those of all.
struct key_keeper {
    explicit key_keeper(rng& of) : random(of) {}
    crdt::detail::key_trail* trail() { return &keys; }
    void operator()(crdt::entry_id id, const wire::digest&) {
        if (random.chance(1, 2)) return;
        ids.push_back(id);
        if (keys.innermost != nullptr) keys.innermost->write(written.emplace_back());
    }
    crdt::detail::known_keys known() const {
        containers::column<crdt::detail::known_keys::bytes> trails;
        for (const auto& each : written) trails.push_back({each.data(), each.size()});
        return {crdt::id_set(ids), trails};
    }

    rng& random;
    crdt::detail::key_trail keys;
    std::vector<crdt::entry_id> ids;
    std::vector<crdt::detail::key_scope::bytes> written;
};

// Looking keys up cuts what a pass over the state cuts, and the pieces of a state join to it.
template <class T>
void check_cuts() {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        rng random(seed);
        const random_history<T> history(random_step<T>{}, random);
        const T& s = history.replicas[0];
        key_keeper kept(random);
        crdt::for_each_entry(s, kept);
        const auto known = kept.known();
        const crdt::id_set ids(kept.ids);
        const T asked = crdt::context(history.replicas[1]);
        CHECK_MESSAGE((crdt::fragment(s, known.ids()) == crdt::fragment(s, ids) &&
                       crdt::held(s, known.ids()) == crdt::held(s, ids) &&
                       crdt::answer(s, known.ids(), asked) == crdt::answer(s, ids, asked)),
                      "seed ", seed);
        T joined{};
        for (crdt::detail::piece_cursor at; !at.done();)
            crdt::merge(joined, crdt::detail::next_piece(s, at, 1 + seed % 5));
        CHECK_MESSAGE(joined == s, "seed ", seed);
    }
}

template <class T>
void check_estates() {
    for (std::uint64_t seed = 1; seed <= 20 + law_cases() / 50; ++seed) {
        rng random(seed);
        const random_history<T> history(random_step<T>{}, random);
        CHECK_MESSAGE(entry_laws<T>::estate_suffices(history, random), "seed ", seed);
    }
}

// Every law on T; that replicas did diverge shows that the histories are worth something.
template <crdt::replicated T>
void check_all_laws() {
    const law_result result = check_laws<T>({.cases = law_cases()});
    CHECK_MESSAGE(result.holds(), result.text());
    CHECK(result.laws.size() == 27);
    if (result.cases == law_cases()) CHECK(result.unequal > law_cases() / 2);
    const law_result steps = check_steps<T>({.cases = 10 + law_cases() / 50});
    CHECK_MESSAGE(steps.holds(), steps.text());
    check_self_moves<T>();
    check_footprints<T>();
    check_cuts<T>();
    check_estates<T>();
}

} // namespace joinery::testing
