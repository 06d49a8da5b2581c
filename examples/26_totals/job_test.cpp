// SPDX-License-Identifier: Apache-2.0
// Tests the job without a broker, a store, a thread or a clock.
#include "job.hpp"

#include <joinery/extras/consumer_driver.hpp>

#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <doctest/doctest.h>

extras::test_record click(const std::string& time, const char* user, const char* page) {
    return {.headers = {{"at", "2024-05-01 " + time}, {"user", user}, {"page", page}}};
}

TEST_CASE("a minute has the clicks of all partitions, once, also after a crash") {
    extras::consumer_driver<minute_row, totals> test;
    auto& clicks = test.topic(2);
    define_job(test.loop(), test.state(), test.output(), clicks);

    clicks.push(0, click("12:00:10", "anna", "/tea"));
    test.commit();
    clicks.push(0, click("12:00:20", "anna", "/cake"));
    clicks.push(1, click("12:00:30", "bert", "/tea"));
    test.run();
    test.crash();
    test.end();

    REQUIRE(test.rows().size() == 1);
    CHECK(test.rows()[0].clicks == 3);
    CHECK(test.rows()[0].users == 2);
    CHECK(test.rows()[0].top_pages == R"([["/tea",2],["/cake",1]])");
}

TEST_CASE("the top page stands out from a long tail") {
    extras::consumer_driver<minute_row, totals> test;
    auto& clicks = test.topic(1);
    define_job(test.loop(), test.state(), test.output(), clicks);

    for (int i = 0; i < 3000; ++i) {
        const std::string page = i % 100 == 0 ? "/tea" : "/item/" + std::to_string(i % 500);
        clicks.push(0, click("12:00:10", "anna", page.c_str()));
    }
    test.end();
    CHECK(test.rows().at(0).top_pages.starts_with(R"([["/tea",30])"));
}

TEST_CASE("a minute waits for the slowest partition, and then takes no more clicks") {
    extras::consumer_driver<minute_row, totals> test;
    auto& clicks = test.topic(2);
    const auto counts = define_job(test.loop(), test.state(), test.output(), clicks);

    clicks.push(0, click("12:00:10", "anna", "/tea"));
    clicks.push(0, click("12:01:10", "anna", "/tea"));
    test.commit();
    CHECK(test.rows().empty());

    clicks.push(1, click("12:01:10", "bert", "/tea"));
    test.commit();
    CHECK(test.rows().size() == 1);

    clicks.push(0, click("12:00:50", "anna", "/cake"));
    test.commit();
    CHECK(test.dead_letters().size() == 1);
    CHECK(test.loop().query(counts, 0, "anna").get().value == 2);
    CHECK(test.loop().committed_total().value.value().clicks.value() == 3);
}
