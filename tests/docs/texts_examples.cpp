// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/core/texts.md take for granted, and then the examples.
#include "own_folder.hpp"
#include "two_replicas.hpp"

#include <string>
#include <vector>

#include <crdt/for_each_splice.hpp>
#include <crdt/list.hpp>
#include <crdt/text.hpp>
#include <doctest/doctest.h>

namespace texts_examples {

namespace crdt = joinery::crdt;
using docs_test::two_replicas::a;
using docs_test::two_replicas::b;
using docs_test::two_replicas::meet;
using surroundings = docs_test::own_folder;

#if __has_include("texts_examples.inc")
#include "texts_examples.inc"
#endif

} // namespace texts_examples
