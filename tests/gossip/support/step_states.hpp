// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/support/expiring_steps.hpp"
#include "../../crdt/support/random_steps_logs.hpp"
#include "../../crdt/support/random_steps_non_causal.hpp"
#include "../../crdt/support/row_steps.hpp"
#include "../../crdt/support/text_steps.hpp"

#include <crdt/unordered_lww_map.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

template <>
struct joinery::testing::random_step<joinery::crdt::unordered_lww_map>
    : random_step<crdt::lww_map<std::string, std::string>> {};

// The states that the step oracle judges, and their random updates.
namespace step_states {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;

using set = crdt::or_set<std::string>;
using register_map = crdt::or_map<std::string, crdt::mv_register<std::string>>;
using set_map = crdt::or_map<std::string, set>;
using room_map = crdt::g_map<std::string, set>;

// Each way in which causal types nest.
struct nested {
    BOOST_HANA_DEFINE_STRUCT(nested, (register_map, values), (set, jobs), (set_map, carts),
                             (room_map, rooms), (testing::tasks, rows), (crdt::text, text));
    bool operator==(const nested&) const = default;
};

using text_map = crdt::or_map<std::string, crdt::text>;
using counter_map = crdt::or_map<std::string, crdt::causal_counter>;
using lww_map = crdt::lww_map<std::string, std::string>;
using expiring_map = crdt::expiring_map<std::string, int, 3>;

struct other_types {
    BOOST_HANA_DEFINE_STRUCT(
        other_types, (register_map, values), (set, jobs), (set_map, carts), (text_map, texts),
        (counter_map, counters), (crdt::list<std::string>, list), (crdt::tree<int>, tree),
        (crdt::rw_set<std::string>, rw_set), (crdt::ew_flag, ew_flag), (crdt::dw_flag, dw_flag),
        (crdt::causal_counter, counter), (crdt::mv_register<std::string>, mv_register),
        (crdt::voted_register<std::string>, voted), (lww_map, lww),
        (crdt::unordered_lww_map, unordered), (expiring_map, expiring),
        (crdt::event_log<std::string>, log), (crdt::g_set<std::string>, g_set),
        (crdt::two_p_set<std::string>, two_p_set), (crdt::g_counter, hits),
        (crdt::pn_counter, balance), (crdt::bounded_counter, stock),
        (crdt::lww_register<std::string>, motto), (crdt::max_register<std::uint64_t>, most),
        (crdt::min_register<std::uint64_t>, least), (crdt::hyperloglog<std::string>, distinct),
        (crdt::quantiles, quantiles), (crdt::sized_top<1, 0>, top));
    bool operator==(const other_types&) const = default;
};

// Each further type takes seconds to compile, and crdt.laws_* checks its hooks step by step.
#ifdef JOINERY_STEPS_OF_OTHER_TYPES
using chosen_state = other_types;
#else
using chosen_state = nested;
#endif

inline register_map overwrite(register_map& values, crdt::replica_id self, const std::string& key,
                              const std::string& text) {
    return values.update(self, key, [&](auto& value, auto me) { return value.assign(me, text); });
}

// Calls a random mutator of a random field, other than the first `skipped` fields.
template <class State>
State random_step_of_field(State& state, crdt::replica_id self, testing::rng& random,
                           std::uint64_t skipped = 0) {
    State delta{};
    std::uint64_t fields = 0;
    joinery::wire::for_each_field<State>([&](auto) { ++fields; });
    const std::uint64_t chosen = random.below(fields - skipped);
    joinery::wire::for_each_field<State>([&]<class Field>(Field) {
        using step = testing::random_step<typename Field::template type<State>>;
        if (--fields == chosen) Field::get(delta) = step{}(Field::get(state), self, random);
    });
    return delta;
}

// Half of the changes only overwrite: random mutators remove so much that they excuse most losses.
template <class State>
State random_change(State& state, crdt::replica_id self, testing::rng& random,
                    const std::vector<std::size_t>& sizes) {
    State delta{};
    const std::string key = "kept" + std::to_string(random.below(4));
    const std::string word = std::to_string(random.below(1000));
    const auto what = random.below(8);
    if (what < 3) {
        const std::string padding(sizes[random.below(sizes.size())], '.');
        delta.values = overwrite(state.values, self, key, word + padding);
    } else if (what == 3) {
        delta.jobs = state.jobs.add(self, key);
        delta.carts = state.carts.erase(self, key);
        const auto add = [&](set& cart, auto me) { return cart.add(me, word); };
        crdt::extend(delta.carts, state.carts.update(self, key, add));
    } else {
        delta = random_step_of_field(state, self, random);
    }
    return delta;
}

} // namespace step_states
