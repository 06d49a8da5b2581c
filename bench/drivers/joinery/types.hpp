// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "data.hpp"
#include "scene.hpp"

#include <crdt/g_map.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/pn_counter.hpp>

#include <cstdint>
#include <string>

// How each type carries out an operation, and the digest of its value.
namespace joinery::bench::driver::types {

template <class Key, class State>
struct collection {
    using key = Key;
    using state = State;

    static void merge(State& into, const State& other) { into.merge(other); }
    static bool contains(const State& in, const Key& wanted) { return in.contains(wanted); }
};

template <class Key, class Set = crdt::or_set<Key>>
struct set : collection<Key, Set> {
    static Set change(Set& elements, crdt::replica_id self, const operation<Key>& what) {
        return what.removes ? elements.remove(self, what.key) : elements.add(self, what.key);
    }
    static std::uint64_t digest_of(const Set& elements) {
        std::uint64_t sum = 0;
        for (const auto& element : elements) sum += digest(element);
        return sum;
    }
};

template <class Key, class Map = crdt::lww_map<Key, std::string>>
struct lww_map : collection<Key, Map> {
    static Map change(Map& map, crdt::replica_id self, const operation<Key>& what) {
        return map.put(self, what.stamp, what.key, what.value);
    }
    static std::uint64_t digest_of(const Map& map) {
        std::uint64_t sum = 0;
        for (const auto& entry : map) sum += digest(entry.first, entry.second);
        return sum;
    }
};

template <class Key, class Map = crdt::g_map<Key, crdt::pn_counter>>
struct counters : collection<Key, Map> {
    static Map change(Map& map, crdt::replica_id self, const operation<Key>& what) {
        return map.update(self, what.key,
                          [](auto& counter, auto id) { return counter.increment(id); });
    }
    static std::uint64_t digest_of(const Map& map) {
        std::uint64_t sum = 0;
        for (const auto& entry : map)
            sum += digest(entry.first) * static_cast<std::uint64_t>(entry.second.value());
        return sum;
    }
};

template <class Key, class Map = crdt::or_map<Key, crdt::or_set<std::string>>>
struct sets : collection<Key, Map> {
    static Map change(Map& map, crdt::replica_id self, const operation<Key>& what) {
        return map.update(self, what.key,
                          [&](auto& elements, auto id) { return elements.add(id, what.value); });
    }
    static std::uint64_t digest_of(const Map& map) {
        std::uint64_t sum = 0;
        for (const auto& entry : map)
            for (const auto& element : entry.second) sum += digest(entry.first, element);
        return sum;
    }
};

template <class Key, class Map = crdt::or_map<Key, crdt::mv_register<std::string>>>
struct registers : collection<Key, Map> {
    static Map change(Map& map, crdt::replica_id self, const operation<Key>& what) {
        return map.update(self, what.key,
                          [&](auto& values, auto id) { return values.assign(id, what.value); });
    }
    static std::uint64_t digest_of(const Map& map) {
        std::uint64_t sum = 0;
        for (const auto& entry : map)
            for (const auto& value : entry.second.value()) sum += digest(entry.first, value);
        return sum;
    }
};

} // namespace joinery::bench::driver::types
