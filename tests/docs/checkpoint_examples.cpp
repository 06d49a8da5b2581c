// SPDX-License-Identifier: Apache-2.0
// Runs the examples of docs/core/checkpoint-crdt.md.
#include <crdt/g_counter.hpp>
#include <doctest/doctest.h>
#include <gossip/engine.hpp>
#include <stream/accumulator.hpp>
#include <stream/checkpoint.hpp>

namespace checkpoint_examples {

using namespace joinery;

// The first block has the definitions that the others use.
namespace example_1 {}
using namespace example_1;

#if __has_include("checkpoint_examples.inc")
#include "checkpoint_examples.inc"

TEST_CASE("Rescale") { example_2::rescale(); }
TEST_CASE("Replace a dead worker") { example_3::replace_worker(); }
TEST_CASE("Restart all workers") { example_4::restart_all(); }
TEST_CASE("A global counter") {
    gossip::engine<crdt::g_counter> engine({.name = "a", .incarnation = 1}, 1);
    example_5::count_globally(engine);
}
#endif

} // namespace checkpoint_examples
