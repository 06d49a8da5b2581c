// SPDX-License-Identifier: Apache-2.0
// Runs the example of docs/checkpointer/consumer.md, which tests the job of consumer-totals.md.
#include <crdt/g_counter.hpp>
#include <crdt/g_map.hpp>
#include <crdt/hyperloglog.hpp>
#include <crdt/pn_counter.hpp>
#include <doctest/doctest.h>
#include <extras/consumer.hpp>
#include <extras/consumer_driver.hpp>
#include <extras/kafka/kafka_source.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <extras/sqlite/sqlite_sink.hpp>

#include <cereal/types/chrono.hpp>

#include "own_folder.hpp"

namespace consumer_tests_examples {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace stream = joinery::stream;
using namespace std::chrono_literals;

#if __has_include("consumer-tests_examples.inc")
namespace totals_page {
namespace example_1 {}
using namespace example_1; // The later blocks of both pages use the first one's job.
#include "consumer-totals_examples.inc"
} // namespace totals_page

using namespace totals_page::example_1;
#include "consumer-tests_examples.inc"

TEST_CASE("the driver counts clicks a minute through a crash") { example_1::test_minutes(); }

TEST_CASE("sums by region add up the parts of all groups") {
    totals_page::example_3::sums regions;
    for (const std::uint32_t group : {0U, 0U, 1U})
        totals_page::example_3::add(regions, extras::consumer_base<>::id_of(group), "north", 5);
    REQUIRE(regions.size() == 1);
    for (const auto& [region, sum] : regions) CHECK(sum.value() == 15);
}

TEST_CASE_FIXTURE(docs_test::own_folder, "a worker with totals gets as far as its brokers") {
    char name[] = "worker";
    char* argv[] = {name};
    CHECK_THROWS_WITH(totals_page::example_2::run_worker(1, argv, "user@broker"),
                      doctest::Contains("credentials"));
}
#endif

} // namespace consumer_tests_examples
