// SPDX-License-Identifier: Apache-2.0
// States with large maps, as the pieces of a transfer meet them.
#pragma once

#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/lww_map.hpp>
#include <crdt/or_set.hpp>
#include <testing/random_history.hpp>

#include <cstddef>
#include <cstdint>
#include <string>

namespace bulk_states {

namespace crdt = joinery::crdt;
using words = crdt::lww_map<std::string, std::string>;
using counts = crdt::g_map<std::uint64_t, crdt::g_counter>;
using tags = crdt::or_set<std::uint64_t>;

struct maps {
    BOOST_HANA_DEFINE_STRUCT(maps, (words, texts), (counts, hits), (tags, labels));
    bool operator==(const maps&) const = default;
};

/// Writes `count` keys from `first` on, `step` apart. Some are erased.
inline maps written(joinery::testing::rng& random, std::uint64_t first, std::uint64_t count,
                    std::uint64_t step = 1) {
    const crdt::replica_id self{1 + random.next() / 2};
    maps made;
    for (std::uint64_t key = first; count > 0; --count, key += step) {
        const std::string name = "a key on the heap " + std::to_string(1'000'000 + key);
        const crdt::stamp_t stamp = 1 + random.below(9);
        if (random.chance(1, 8))
            made.texts.erase(self, stamp, name);
        else
            made.texts.put(self, stamp, name,
                           std::string(static_cast<std::size_t>(random.below(150)), 'v'));
        made.hits.update(self, key, [](auto& value, auto me) { return value.increment(me); });
        if (key % 16 == 0) made.labels.add(self, key);
    }
    return made;
}

} // namespace bulk_states
