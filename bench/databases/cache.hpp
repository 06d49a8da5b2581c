// SPDX-License-Identifier: Apache-2.0
#pragma once

// Hits in a full cache, in CPU time of one thread.

#include "calls.hpp"

#include <extras/cache.hpp>
#include <gossip/random.hpp>
#include <testing/memory_store.hpp>

#include <cstddef>
#include <cstdlib>
#include <new>
#include <string>
#include <vector>

namespace joinery::bench::databases {

inline thread_local std::size_t allocations = 0; // other rows have threads

inline std::string hit_row(const std::string& call, const std::string& keys) {
    return "a cache hit by " + call + ", among " + keys + " keys";
}
inline std::string hit_allocations_row(const std::string& call) {
    return "allocations of a cache hit by " + call;
}

inline void cache_rows(rows& table) {
    constexpr std::size_t capacity = 100'000, calls = 200'000;
    testing::memory_store store;
    extras::cache cache(store, {.capacity = capacity, .ttl = 1h});
    const auto key_of = [](std::size_t i) { return "prices/" + std::to_string(capacity + i); };
    for (std::size_t i = 0; i < capacity; ++i) store.put(key_of(i), value);
    for (std::size_t i = 0; i < capacity; ++i) cache.get(key_of(i));

    gossip::random chance(1);
    // Returns the allocations of one hit.
    const auto measure = [&](const std::string& name, std::size_t among, auto hit) {
        std::vector<std::string> keys(calls);
        for (std::string& each : keys) each = key_of(chance.below(among));
        std::vector<double> rounds(round_count);
        const std::size_t before = allocations;
        for (double& each : rounds) {
            const double began = thread_ns();
            for (const std::string& key : keys) require(hit(key) == value.size(), "wrong value");
            each = (thread_ns() - began) / calls;
        }
        const auto made = static_cast<double>(allocations - before) / (calls * round_count);
        table.figure(name, "ns", median(rounds), {1000, 200}, better::less, spread(rounds));
        return made;
    };
    const auto copied = [&](const std::string& key) { return cache.get(key).value->size(); };
    const auto shared = [&](const std::string& key) {
        return cache.get_shared(key)->value->size();
    };
    measure(hit_row("get", "100"), 100, copied);
    table.plain(hit_allocations_row("get"), "",
                measure(hit_row("get", "100,000"), capacity, copied));
    measure(hit_row("get_shared", "100"), 100, shared);
    table.figure(hit_allocations_row("get_shared"), "",
                 measure(hit_row("get_shared", "100,000"), capacity, shared), {0, 0});
    require(cache.statistics().loads == capacity, "a read has missed");
}

inline void cache_section(rows& table) {
    table.section({hit_row("get", "100"), hit_row("get", "100,000"), hit_row("get_shared", "100"),
                   hit_row("get_shared", "100,000"), hit_allocations_row("get"),
                   hit_allocations_row("get_shared")},
                  cache_rows);
}

} // namespace joinery::bench::databases

// The program is one unit.
[[gnu::noinline]] void* operator new(std::size_t size) {
    ++joinery::bench::databases::allocations;
    if (void* place = std::malloc(size)) return place;
    throw std::bad_alloc();
}
[[gnu::noinline]] void operator delete(void* place) noexcept { std::free(place); }
[[gnu::noinline]] void operator delete(void* place, std::size_t) noexcept { std::free(place); }
