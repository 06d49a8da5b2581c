// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace joinery::gossip {

/// Takes the place of the system's random numbers in a test, so that a run can be repeated. The
/// seed decides the replica id, so use another one for each stored_document that the test opens.
struct test_seed {
    explicit test_seed(std::uint64_t seed) : value(seed) {}

    std::uint64_t value;
};

} // namespace joinery::gossip
