// SPDX-License-Identifier: Apache-2.0
#pragma once
#include <crdt/expiring_map.hpp>

#include "random_steps.hpp"

namespace joinery::testing {

// Stamps, ends and horizons lie within two lifetimes of the horizon, so that all of them meet.
template <class K, class V, std::uint64_t LifetimeMs>
struct random_step<crdt::expiring_map<K, V, LifetimeMs>> {
    using map = crdt::expiring_map<K, V, LifetimeMs>;

    map operator()(map& s, crdt::replica_id self, rng& random) const {
        const auto near = [&] {
            const std::uint64_t late = s.horizon() + random.below(2 * LifetimeMs + 2);
            return late - std::min(late, LifetimeMs + 1);
        };
        if (random.chance(1, 4)) return s.expire(self, s.horizon() + random.below(LifetimeMs + 2));
        const K key = random_value<K>(random);
        const crdt::stamp_t ms = near();
        const crdt::stamp_t stamp = ms << 16U | random.below(2);
        if (random.chance(1, 4)) return s.erase(self, stamp, key);
        const V value = random_value<V>(random);
        return random.chance(1, 2) ? s.put(self, stamp, key, value)
                                   : s.put(self, stamp, key, value, near());
    }
};

} // namespace joinery::testing
