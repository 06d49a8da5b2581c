// SPDX-License-Identifier: Apache-2.0
// Only read: which files these headers include, beside an application's of the same names.
#include <joinery/extras/describe.hpp>
#include <joinery/joinery.hpp>
#include <joinery/shards.hpp>
#include <joinery/testing.hpp>
