// SPDX-License-Identifier: Apache-2.0
// The fixture for the examples of docs/checkpointer/reference.md.
#include "own_folder.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <variant>

#include <doctest/doctest.h>
#include <extras/shared_checkpointer.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <wire/random_seed.hpp>

namespace checkpointer_examples {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;
namespace wire = joinery::wire;
using namespace std::chrono_literals;

struct surroundings : docs_test::own_folder {
    int argc = 1;
    const char* argv[1] = {"worker"};
};

#if __has_include("checkpointer_examples.inc")
#include "checkpointer_examples.inc"
#endif

} // namespace checkpointer_examples
