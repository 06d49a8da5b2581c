// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <gossip/random.hpp>

#include "../../cases.hpp"

// Generated cases that report a failure by an exception, so that failures can be counted.
namespace seeded_cases {

using rng = joinery::gossip::random;

inline void expect(bool holds, const char* otherwise) {
    if (!holds) throw std::runtime_error(otherwise);
}

inline std::size_t index_below(std::size_t count, rng& random) {
    return static_cast<std::size_t>(random.below(count));
}
template <class T>
const T& one_of(const std::vector<T>& all, rng& random) {
    return all.at(index_below(all.size(), random));
}

/// If not, the seeds may be too few to reach a rare situation.
inline bool plays_all_seeds() {
    return joinery_test::divisor() == 1 && std::getenv("JOINERY_SEED") == nullptr;
}

/// Calls play(rng&) for a share of `count` seeds, for JOINERY_LONG times as many, or for the one
/// that JOINERY_SEED names.
template <class Play>
void play_seeds(std::uint64_t count, Play play) {
    std::uint64_t first = 1;
    count = std::max<std::uint64_t>(joinery_test::share_of(count), 1);
    if (const char* factor = std::getenv("JOINERY_LONG")) count *= std::stoull(factor);
    if (const char* only = std::getenv("JOINERY_SEED")) {
        first = std::stoull(only);
        count = 1;
    }

    std::map<std::string, std::vector<std::uint64_t>> failures; // the seeds of each reason
    for (std::uint64_t seed = first; seed < first + count; ++seed) {
        try {
            rng random(seed);
            play(random);
        } catch (const std::exception& wrong) {
            failures[wrong.what()].push_back(seed);
        }
    }
    for (const auto& [reason, seeds] : failures)
        FAIL_CHECK("JOINERY_SEED=", seeds.front(), " ", reason, ", in ", seeds.size(), " of ",
                   count, " seeds, last in ", seeds.back());
}

} // namespace seeded_cases
