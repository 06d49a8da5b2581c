// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/reference/redlock.md take for granted, and then the examples.
#include "../extras/redis/redis_server.hpp"
#include "own_folder.hpp"

#include <extras/redis/redlock.hpp>

#include <doctest/doctest.h>
#include <string>
#include <vector>

namespace redlock_examples {

namespace extras = joinery::extras;
using namespace std::chrono_literals;

using surroundings = docs_test::own_folder;

#if __has_include("redlock_examples.inc")
namespace {

// Nothing listens there.
const std::vector<std::string> addresses{extras_test::redis_server::host() + ":" +
                                         std::to_string(extras_test::redis_server::new_port())};
bool work_is_left() { return false; }
void do_a_piece() {}

} // namespace

#include "redlock_examples.inc"
#endif

} // namespace redlock_examples
