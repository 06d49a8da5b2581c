// SPDX-License-Identifier: Apache-2.0
// What the example of docs/cache.md takes for granted, and then the example.
#include "own_folder.hpp"

#include <extras/cache.hpp>
#include <extras/pool.hpp>
#include <extras/sqlite/sqlite.hpp>

#include <cassert>
#include <chrono>
#include <doctest/doctest.h>

namespace extras = joinery::extras;
using namespace std::chrono_literals;

using surroundings = docs_test::own_folder;

#undef TEST_CASE
#define TEST_CASE(heading) DOCTEST_TEST_CASE_FIXTURE(surroundings, heading)
#undef assert
#define assert(...) CHECK((__VA_ARGS__))

#if __has_include("cache_examples.inc")
#include "cache_examples.inc"
#endif
