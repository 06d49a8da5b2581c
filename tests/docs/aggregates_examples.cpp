// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/windows.md take for granted, and then the examples.
#include <stream/aggregate.hpp>

#include <chrono>
#include <cmath>
#include <doctest/doctest.h>
#include <optional>
#include <string>
#include <utility>

namespace aggregates_examples {

namespace stream = joinery::stream;
using namespace std::chrono_literals;

#if __has_include("aggregates_examples.inc")
#include "aggregates_examples.inc"

TEST_CASE("the first job has sliding windows, and the second keeps running totals") {
    CHECK(example_1::job.windows().slide == 5min);
    CHECK_FALSE(example_2::job.windows().has_windows());
}
#endif

} // namespace aggregates_examples
