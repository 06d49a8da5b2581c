// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/databases.md take for granted, and then the examples.
#include "../extras/redis/redis_server.hpp"
#include "own_folder.hpp"

#include <extras/redis/redis_queue.hpp>

#include <chrono>
#include <doctest/doctest.h>
#include <string>

namespace queues_examples {

namespace extras = joinery::extras;
namespace storage = joinery::storage;

using surroundings = docs_test::own_folder;

#if __has_include("queues_examples.inc")
using namespace std::chrono_literals;

namespace {

// Nothing listens there.
const std::string address =
    extras_test::redis_server::host() + ":" + std::to_string(extras_test::redis_server::new_port());

bool make_thumbnail(const std::string& file) { return !file.empty(); }

} // namespace

#include "queues_examples.inc"
#endif

} // namespace queues_examples
