// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/redis.md take for granted, and then the examples.
#include "../extras/redis/redis_server.hpp"
#include "own_folder.hpp"

#include <extras/redis/redis.hpp>
#include <extras/redis/redlock.hpp>

#include <chrono>
#include <doctest/doctest.h>
#include <string>
#include <vector>

namespace redis_examples {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
using namespace std::chrono_literals;

using surroundings = docs_test::own_folder;

#if __has_include("redis_examples.inc")
namespace {

// Nothing listens there.
const std::string address =
    extras_test::redis_server::host() + ":" + std::to_string(extras_test::redis_server::new_port());
const std::vector<std::string> addresses{address};

bool work_is_left() { return false; }
void do_a_piece() {}

} // namespace

#include "redis_examples.inc"
#endif

} // namespace redis_examples
