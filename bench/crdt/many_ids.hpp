// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../anchors.hpp"
#include "../memory.hpp"
#include "../rows.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/or_set.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

// What a replica id costs that a state has not seen: among a million over among a thousand.
namespace joinery::bench::many_ids {

inline constexpr std::size_t few = 1'000, many = 1'000'000;

/// A state of n replicas, by change(state, id).
template <class S, class Change>
S state_of(std::size_t n, Change change) {
    S state;
    for (const auto id : random_keys(n, 61)) change(state, crdt::replica_id{id});
    return state;
}

template <class S, class Change>
void compare(rows& table, const std::string& name, Change change) {
    group g;
    const S small = state_of<S>(few, change);
    S large = state_of<S>(many, change);
    numbers random(62);
    const auto add = [&](S& state, std::size_t n) {
        std::vector<crdt::replica_id> ids(n);
        for (auto& id : ids) id = {random.next()};
        const auto start = thread_ns();
        for (const auto id : ids) {
            one_at_a_time();
            change(state, id);
        }
        return thread_ns() - start;
    };
    auto& among_many = g.once("among a million", 10'000, [&] { return add(large, 10'000); });
    auto& among_few = g.once("among a thousand", 10'000, [&] {
        double sum = 0;
        for (int each = 0; each < 100; ++each) {
            S state = small;
            sum += add(state, 100);
        }
        return sum;
    });
    g.run();
    table.times(name, among_many, among_few, {3, 2});
}

inline void run(rows& table) {
    const std::string counting = "g_counter increment by a new id, among 1M ids over among 1,000";
    const std::string adding = "or_set add by a new id, among 1M ids over among 1,000";
    const std::string merging = "or_set merge of a new id's add, among 1M ids over among 1,000";
    using set = crdt::or_set<std::uint64_t>;
    table.section({counting}, [&](rows& all) {
        compare<crdt::g_counter>(all, counting, [](auto& state, crdt::replica_id id) {
            auto delta = state.increment(id);
            benchmark::DoNotOptimize(delta);
        });
    });
    table.section({adding}, [&](rows& all) {
        compare<set>(all, adding, [](set& state, crdt::replica_id id) {
            auto delta = state.add(id, id.value);
            benchmark::DoNotOptimize(delta);
        });
    });
    table.section({merging}, [&](rows& all) {
        compare<set>(all, merging, [](set& state, crdt::replica_id id) {
            set delta;
            delta.add(id, id.value);
            state.merge(delta);
        });
    });
}

/// Resident bytes for one more replica with one element. In a child process: see memory.hpp.
inline void resident(rows& table) {
    const std::string name = "or_set resident bytes of one dot of one replica";
    if (!table.wanted(name)) return;
    const std::size_t n = 200'000;
    const auto bytes = resident_bytes([&] {
        return state_of<crdt::or_set<std::uint64_t>>(
            n, [](auto& state, crdt::replica_id id) { state.add(id, id.value); });
    });
    table.figure(name, "B", static_cast<double>(bytes) / static_cast<double>(n), {64, 48});
}

} // namespace joinery::bench::many_ids
