// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/databases.md take for granted, and then the examples.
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

namespace databases_examples {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
namespace testing = joinery::testing;
using namespace std::chrono_literals;

using surroundings = docs_test::own_folder;

#if __has_include("databases_examples.inc")
#include "databases_examples.inc"
#endif

} // namespace databases_examples
