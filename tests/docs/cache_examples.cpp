// SPDX-License-Identifier: Apache-2.0
// What the example of docs/extras/databases.md takes for granted, and then the example.
#include "own_folder.hpp"

#include <extras/cache.hpp>
#include <extras/pool.hpp>
#include <extras/sqlite/sqlite.hpp>

#include <cassert>
#include <chrono>
#include <doctest/doctest.h>

namespace cache_examples {

namespace extras = joinery::extras;
using namespace std::chrono_literals;

using surroundings = docs_test::own_folder;

#if __has_include("cache_examples.inc")
#include "cache_examples.inc"
#endif

} // namespace cache_examples
