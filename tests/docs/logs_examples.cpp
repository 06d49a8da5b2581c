// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/logs.md take for granted, and then the examples.
#include <extras/logs.hpp>

#include <doctest/doctest.h>

namespace extras = joinery::extras;

#if __has_include("logs_examples.inc")
#include "logs_examples.inc"
#endif
