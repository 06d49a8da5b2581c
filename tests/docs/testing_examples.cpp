// SPDX-License-Identifier: Apache-2.0
// The fixture for the examples of docs/core/testing.md.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <crdt/or_set.hpp>
#include <doctest/doctest.h>
#include <gossip/engine.hpp>
#include <testing/check_steps.hpp>
#include <testing/network.hpp>
#include <testing/step_oracle.hpp>

namespace testing_examples {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace testing = joinery::testing;

struct cart {
    crdt::or_set<std::string> items;
};

struct surroundings {
    bool can_run = true;
};

#if __has_include("testing_examples.inc")
#include "testing_examples.inc"
#endif

} // namespace testing_examples
