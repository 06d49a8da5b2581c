// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/databases.md take for granted, and then the examples.
#include "own_folder.hpp"

#include <extras/circuit_breaker.hpp>
#include <extras/pool.hpp>
#include <extras/retry.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <testing/key_value_suite.hpp>
#include <testing/memory_store.hpp>

#include <cassert>
#include <chrono>
#include <doctest/doctest.h>
#include <memory>
#include <stdexcept>
#include <string>

namespace extras = joinery::extras;
namespace storage = joinery::storage;
namespace testing = joinery::testing;
using namespace std::chrono_literals;

using surroundings = docs_test::own_folder;

#undef TEST_CASE
#define TEST_CASE(heading) DOCTEST_TEST_CASE_FIXTURE(surroundings, heading)
#undef assert
#define assert(...) CHECK((__VA_ARGS__))

#if __has_include("databases_examples.inc")
#include "databases_examples.inc"
#endif
