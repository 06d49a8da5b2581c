// SPDX-License-Identifier: Apache-2.0
// The fixture for the examples of docs/core/checkpoint-crdt.md.
#include "own_folder.hpp"

#include <crdt/g_counter.hpp>
#include <doctest/doctest.h>
#include <stream/accumulator.hpp>
#include <stream/checkpoint.hpp>

namespace checkpoints_examples {

namespace crdt = joinery::crdt;
namespace merkle = joinery::merkle;
namespace stream = joinery::stream;

using surroundings = docs_test::own_folder;

#if __has_include("checkpoints_examples.inc")
#include "checkpoints_examples.inc"
#endif

} // namespace checkpoints_examples
