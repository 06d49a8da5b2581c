// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/core/maps.md take for granted, and then the examples.
#include "own_folder.hpp"
#include "two_replicas.hpp"

#include <string>
#include <vector>

#include <crdt.hpp>
#include <crdt/text.hpp>
#include <crdt/unordered_lww_map.hpp>
#include <doctest/doctest.h>

namespace maps_examples {

namespace crdt = joinery::crdt;
using docs_test::two_replicas::a;
using docs_test::two_replicas::b;
using docs_test::two_replicas::meet;
using surroundings = docs_test::own_folder;

#if __has_include("maps_examples.inc")
#include "maps_examples.inc"
#endif

} // namespace maps_examples
