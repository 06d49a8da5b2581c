// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <cstdlib>
#include <numeric>
#include <vector>

#include "../../cases.hpp"

namespace gossip_test {

// The seeds to run: the one that JOINERY_SEED names, or the given number of them, of which slow
// builds take a part.
inline std::vector<std::uint64_t> seeds(std::uint64_t count) {
    if (const char* named = std::getenv("JOINERY_SEED")) {
        return {std::strtoull(named, nullptr, 10)};
    }
    const std::uint64_t part = count / joinery_test::divisor();
    std::vector<std::uint64_t> all;
    for (std::uint64_t seed = 1; seed <= (part < 2 ? 2 : part); ++seed) {
        all.push_back(seed);
    }
    return all;
}

// As seeds(), but JOINERY_SCHEDULES=n plays n of them, from JOINERY_SEED on.
inline std::vector<std::uint64_t> seed_range(std::uint64_t count) {
    std::vector<std::uint64_t> all = seeds(count);
    if (const char* asked = std::getenv("JOINERY_SCHEDULES")) {
        const std::uint64_t first = all.front();
        all.resize(std::strtoul(asked, nullptr, 10));
        std::iota(all.begin(), all.end(), first);
    }
    return all;
}

} // namespace gossip_test
