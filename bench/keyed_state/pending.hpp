// SPDX-License-Identifier: Apache-2.0
#pragma once

// The rows that compare the memory of an epoch's changes with max_pending_bytes.

#include "../rows.hpp"
#include "contenders.hpp"

#include <cstdint>
#include <malloc.h>
#include <set>
#include <string>
#include <vector>

namespace joinery::bench::keyed {

inline const std::string full_after_large_row =
    "growth at is_full() over the bound: after a large value";
inline const std::string full_of_sets_row = "growth at is_full() over the bound: sets";

/// Calls change(key) until the state is full. Returns the growth of resident memory over the bound.
double growth_until_full(const stream::keyed_state& state, auto change) {
    ::malloc_trim(0);
    const auto before = static_cast<double>(memory_bytes("VmRSS:"));
    for (std::uint64_t key = 0; !state.is_full(); ++key) change(key);
    return (static_cast<double>(memory_bytes("VmRSS:")) - before) /
           static_cast<double>(stream::keyed_state_options().max_pending_bytes);
}

/// An epoch updates a value of 2 MB, and then puts values of 50 kB.
inline double growth_after_large_value(stream::keyed_state& state) {
    const auto texts = state.table<std::uint64_t, std::string>(1);
    texts.put(0, 0, std::string(2'000'000, 'v'));
    static_cast<void>(state.seal(1));
    state.commit(1);
    return growth_until_full(
        state, [&](std::uint64_t key) { texts.update(0, key).append(key == 0 ? 1 : 50'000, 'v'); });
}

/// Each value is a set of 200 numbers.
inline double growth_with_sets(stream::keyed_state& state) {
    const auto sets = state.table<std::uint64_t, std::set<std::uint32_t>>(1);
    return growth_until_full(state, [&](std::uint64_t key) {
        std::set<std::uint32_t>& numbers = sets.update(0, key);
        for (std::uint32_t index = 0; index < 200; ++index) numbers.insert(index * 1000);
    });
}

/// Call it before keep_memory().
inline void pending_rows(rows& table) {
    const auto add_row = [&](const std::string& name, auto measure_growth) {
        table.section({name}, [&](rows& into) {
            std::vector<double> rounds;
            for (int round = 0; round < long_round_count; ++round) {
                stream::keyed_state state;
                state.begin_restore(stored_journals().point);
                rounds.push_back(measure_growth(state));
            }
            into.figure(name, "x", median(rounds), {2.5, 1.3}, better::less, spread(rounds));
        });
    };
    add_row(full_after_large_row, growth_after_large_value);
    add_row(full_of_sets_row, growth_with_sets);
}

} // namespace joinery::bench::keyed
