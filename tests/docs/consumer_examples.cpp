// SPDX-License-Identifier: Apache-2.0
// Compiles the examples of docs/checkpointer/consumer.md.
// tests/extras/runs has a consumer on a broker.
#include <doctest/doctest.h>
#include <extras/consumer.hpp>
#include <extras/consumer_driver.hpp>
#include <extras/kafka/kafka_pushed_source.hpp>
#include <extras/kafka/kafka_sink.hpp>
#include <extras/kafka/kafka_source.hpp>
#include <extras/kafka_partition.hpp>
#include <extras/sqlite/sqlite.hpp>

#include "own_folder.hpp"

#include <iostream>
#include <map>

namespace consumer_examples {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using namespace std::chrono_literals;

#if __has_include("consumer_examples.inc")
#include "consumer_examples.inc"

[[maybe_unused]] void run(rd_kafka_t* client, extras::consumer<std::string>& loop,
                          extras::kafka_source& profiles, stream::keyed_state& state) {
    example_4::read_profiles(loop, profiles, state.table<std::string, std::string>(1));
    example_7::run(client, "brokers", loop, [](const extras::consumer_record&) {});
}

TEST_CASE_FIXTURE(docs_test::own_folder, "a wrong address of the brokers is refused") {
    char name[] = "worker";
    char* argv[] = {name};
    CHECK_THROWS_WITH(example_1::count_clicks(1, argv, "user@broker"),
                      doctest::Contains("credentials"));
}

using driver = extras::consumer_driver<std::string>;
constexpr stream::timestamp noon = std::chrono::sys_days(2026y / 1 / 31) + 12h;

TEST_CASE("a reminder comes after 30 seconds by the clock") {
    driver test;
    auto& orders = test.topic(1);
    example_3::remind(test.loop(), test.state(), test.output(), orders);
    orders.push(0, {.key = "order", .timestamp = noon});
    test.advance_clock(29s);
    test.commit();
    CHECK(test.rows().empty());
    test.advance_clock(1s);
    test.commit();
    CHECK(test.rows() == std::vector<std::string>{"order"});
}

TEST_CASE("rates are set and erased, and a query finds a committed count") {
    driver test;
    auto& topic = test.topic(1);
    auto& clicks = test.topic(4);
    std::map<std::string, double> rates;
    example_5::read_rates(test.loop(), topic, rates);
    const auto counts = test.state().table<std::string, std::uint64_t>(1);
    test.loop().read("clicks", clicks, [&](const extras::consumer_record& click) {
        ++counts.update(click.group, click.key);
    });
    topic.push(0, {.key = "USD", .bytes = "0.5"});
    topic.push(0, {.key = "DEM", .bytes = "2"});
    topic.push(0, {.key = "DEM", .has_null_value = true});
    topic.push(0, {.key = "GBP", .bytes = "no number"});
    clicks.push(extras::kafka_partition("anna", 4), {.key = "anna"});
    test.commit();
    CHECK(rates == std::map<std::string, double>{{"USD", 0.5}});
    CHECK(example_6::count_of(test.loop(), counts, "anna", 4) == "1");
}

TEST_CASE("a window by key is emitted once, and then rejects its records") {
    driver test;
    auto& clicks = test.topic(1);
    example_2::count_by_minute(test.loop(), test.state(), test.output(), clicks);
    for (const auto time : {0s, 59s, 60s})
        clicks.push(0, {.key = "anna", .timestamp = noon + time});
    test.commit();
    clicks.push(0, {.key = "anna", .timestamp = noon + 30s});
    test.end();
    CHECK(test.rows() == std::vector<std::string>{"anna 2", "anna 1"});
    CHECK(test.dead_letters().size() == 1);
}
#endif

} // namespace consumer_examples
