// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "world.hpp"

#include <doctest/doctest.h>

namespace checkpointer_simulation {

/// Plays `count` seeds from `first` on. JOINERY_SCHEDULES gives another count, and JOINERY_SEED
/// another first seed, by default the only one. Returns how many it played.
inline std::uint64_t for_each_seed(std::uint64_t first, std::uint64_t count,
                                   const std::function<void(world&, std::uint64_t)>& play) {
    if (const char* given = std::getenv("JOINERY_SEED")) {
        first = std::stoull(given);
        count = 1;
    }
    if (const char* given = std::getenv("JOINERY_SCHEDULES")) count = std::stoull(given);
    for (std::uint64_t seed = first; seed < first + count; ++seed) {
        world w(seed);
        try {
            play(w, seed);
        } catch (const std::exception& wrong) {
            FAIL("JOINERY_SEED=" << seed << " " << std::string(wrong.what()) << ", at "
                                 << w.now().count() << " ms");
        }
    }
    return count;
}

} // namespace checkpointer_simulation
