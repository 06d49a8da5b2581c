// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/sources.md take for granted, and then the examples.
#include "own_folder.hpp"

#include <extras/zlib/logs.hpp>

#include <doctest/doctest.h>

namespace logs_examples {

namespace extras = joinery::extras;

using surroundings = docs_test::own_folder;

#if __has_include("logs_examples.inc")
#include "logs_examples.inc"
#endif

} // namespace logs_examples
