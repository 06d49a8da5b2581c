// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/reference/redis.md take for granted, and then the examples.
#include "../extras/redis/redis_server.hpp"
#include "own_folder.hpp"

#include <extras/redis/redis.hpp>

#include <doctest/doctest.h>
#include <string>

namespace redis_examples {

namespace extras = joinery::extras;
namespace storage = joinery::storage;

using surroundings = docs_test::own_folder;

#if __has_include("redis_examples.inc")
namespace {

// Nothing listens there.
const std::string address =
    extras_test::redis_server::host() + ":" + std::to_string(extras_test::redis_server::new_port());

} // namespace

#include "redis_examples.inc"
#endif

} // namespace redis_examples
