// SPDX-License-Identifier: Apache-2.0
// Runs the example of docs/checkpointer/keyed-state.md.
#include "own_folder.hpp"

#include <doctest/doctest.h>
#include <extras/shared_checkpointer.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <stream/keyed_state.hpp>

namespace keyed_state_examples {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using namespace std::chrono_literals;

#if __has_include("keyed-state_examples.inc")
#include "keyed-state_examples.inc"

TEST_CASE_FIXTURE(docs_test::own_folder, "a job's first epoch") {
    const char* argv[] = {"worker"};
    extras::host host(1, argv, {.is_ephemeral = true});
    example_1::first_epoch(host);
}
#endif

} // namespace keyed_state_examples
