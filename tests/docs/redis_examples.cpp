// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/redis.md take for granted, and then the examples.
#include "../extras/redis_server.hpp"

#include <extras/redis/redis.hpp>

#include <doctest/doctest.h>
#include <string>

namespace extras = joinery::extras;
namespace storage = joinery::storage;

#if __has_include("redis_examples.inc")
namespace {

// Nothing listens there.
const std::string address =
    extras_test::redis_server::host() + ":" + std::to_string(extras_test::redis_server::new_port());

} // namespace

#include "redis_examples.inc"
#endif
