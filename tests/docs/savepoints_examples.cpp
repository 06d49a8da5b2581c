// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/checkpointer/savepoints.md take for granted, and then the examples.

#include "../stream/support/golden_job.hpp"
#include "own_folder.hpp"

#include <stream/checkpoint_store.hpp>
#include <testing/memory_store.hpp>

#include <doctest/doctest.h>
#include <iostream>

namespace savepoints_examples {

using namespace joinery;

struct surroundings : docs_test::own_folder {
    surroundings() { golden_job::put_into(store, "words"); }

    testing::memory_store store, other_store;
};

#if __has_include("savepoints_examples.inc")
#include "savepoints_examples.inc"
#endif

} // namespace savepoints_examples
