// SPDX-License-Identifier: Apache-2.0
// Runs the example of docs/checkpointer/consumer-tests.md that tests the job of totals.md.
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/hyperloglog.hpp>
#include <crdt/pn_counter.hpp>
#include <doctest/doctest.h>
#include <extras/consumer_driver.hpp>

#include <cereal/types/chrono.hpp>

namespace consumer_tests_examples {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace stream = joinery::stream;
using namespace std::chrono_literals;

#if __has_include("consumer-tests_examples.inc")
namespace totals_page {
#include "consumer-totals_examples.inc"
} // namespace totals_page

using namespace totals_page::example_1;
#include "consumer-tests_examples.inc"

TEST_CASE("the driver counts clicks a minute through a crash") { example_1::test_minutes(); }

TEST_CASE("sums by region add up the parts of all groups") {
    totals_page::example_2::sums regions;
    for (const std::uint32_t group : {0U, 0U, 1U})
        totals_page::example_2::add(regions, extras::consumer_base<>::id_of(group), "north", 5);
    REQUIRE(regions.size() == 1);
    for (const auto& [region, sum] : regions) CHECK(sum.value() == 15);
}
#endif

} // namespace consumer_tests_examples
