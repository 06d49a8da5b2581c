// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/formats.md take for granted, and then the examples.
#include <extras/cctz/locate_zone.hpp>
#include <stream/aggregate.hpp>

#include <chrono>
#include <cstdint>
#include <doctest/doctest.h>
#include <string>

namespace time_examples {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using namespace std::chrono_literals;

struct sales {
    BOOST_HANA_DEFINE_STRUCT(sales, (stream::sum, cents));
};
struct surroundings {
    static constexpr bool can_run = true;
};

#if __has_include("time_examples.inc")
#include "time_examples.inc"
#endif

} // namespace time_examples
