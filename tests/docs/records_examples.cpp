// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/databases.md take for granted, and then the examples.
#include "../extras/stores/record_parts.hpp"
#include "own_folder.hpp"

#include <extras/sqlite/sqlite.hpp>
#include <testing/memory_store.hpp>

#include <cassert>
#include <doctest/doctest.h>

namespace records_examples {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace storage = joinery::storage;
namespace testing = joinery::testing;
using namespace std::chrono_literals;
using record_parts::cart;

using surroundings = docs_test::own_folder;

#if __has_include("records_examples.inc")
#include "records_examples.inc"
#endif

} // namespace records_examples
