// SPDX-License-Identifier: Apache-2.0
// Joins that would miss a row, or keep a deleted one.
#include "driver_job.hpp"

#include <extras/csv.hpp>

#include <map>

namespace driver_test::joins {
namespace {

using doctest::Contains;

/// It seems caught up with its last fetch, and only its server knows of later records.
struct stale_topic : extras::test_topic {
    std::optional<stream::message> poll_message(std::uint32_t p) {
        return caught_up(p) ? std::nullopt : test_topic::poll_message(p);
    }
    bool caught_up(std::uint32_t p) const { return polled_offset(p) >= fetched; }
    std::optional<std::uint64_t> end_offset(std::uint32_t) const { return fetched; }

    std::uint64_t fetched = 0;
};

/// Emits each click's country.
struct join_job {
    extras::consumer_driver<std::string> test;
    stream::keyed_table<std::string, std::string> countries =
        test.state().table<std::string, std::string>(1);

    explicit join_job(extras::test_checkpoint from = {}) : test(std::move(from)) {}
    void read(auto& profiles, extras::test_topic& clicks) {
        const auto put = [this](const consumer_record& row) {
            countries.put(row.group, row.key, std::string(row.bytes));
        };
        test.loop().read("profiles", profiles, put, {.is_table = true});
        test.loop().read("clicks", clicks, [this](const consumer_record& click) {
            test.output().emit(click.group, countries.find(click.group, click.key).value_or("?"));
        });
    }
};

TEST_CASE("a record sees the row that was written before it, although that is not fetched yet") {
    join_job job;
    stale_topic profiles{job.test.topic(1)};
    auto& clicks = job.test.topic(1);
    job.read(profiles, clicks);
    job.test.commit();
    profiles.push(0, {"anna", "NO", noon});
    clicks.push(0, {"anna", "", noon + 1s});
    job.test.commit();
    profiles.fetched = 1;
    job.test.commit();
    CHECK(job.test.rows() == lines{"NO"});
}

TEST_CASE("a record sees the broadcast message that was written before it") {
    extras::consumer_driver<std::string> test;
    stale_topic rates{test.topic(1)};
    auto& orders = test.topic(1);
    std::string rate = "none";
    test.loop().read_everywhere("rates", rates, [&](const auto& each) { rate = each.bytes; });
    test.loop().read("orders", orders, [&](const auto&) { test.output().emit(0, rate); });
    test.commit();
    rates.push(0, {"EUR", "1.1", noon + 1h});
    orders.push(0, {});
    test.commit();
    rates.fetched = 1;
    test.commit();
    CHECK(test.rows() == lines{"1.1"});
}

TEST_CASE("while a record waits for a broadcast topic, earlier records and timers go on") {
    extras::consumer_driver<std::string> test;
    stale_topic rates{test.topic(1)};
    auto& orders = test.topic(2);
    test.loop().read_everywhere("rates", rates, [](const stream::message&) {});
    test.loop().read("orders", orders, [&](const consumer_record& order) {
        if (order.offset != 0) return test.output().emit(1, "order");
        rates.push(0, {});
        orders.push(0, {});
    });
    test.loop().every(1min, [&](std::uint32_t group) { test.output().emit(group, "tick"); });
    test.set_clock(noon);
    for (int left = 1001; left > 0; --left) orders.push(1, {});
    test.advance_clock(1min);
    test.commit();
    CHECK(std::ranges::count(test.rows(), "order") == 1000);
    CHECK(std::ranges::count(test.rows(), "tick") == 2);
}

TEST_CASE("a table in a format is refused without on_tombstone") {
    join_job job;
    extras::csv profiles(job.test.topic(1), {.columns = {"country"}});
    CHECK_THROWS_WITH(job.read(profiles, job.test.topic(1)), Contains("on_tombstone"));
}

TEST_CASE("a new job with tables refuses topics that differ in their partitions") {
    join_job job;
    auto &profiles = job.test.topic(4), &clicks = job.test.topic(6);
    job.read(profiles, clicks);
    clicks.push(0, {.key = "anna"});
    for (int tries = 0; tries < 2; ++tries)
        CHECK_THROWS_WITH(job.test.commit(), Contains("has 4 partitions and clicks has 6"));
    CHECK(job.test.rows().empty());

    join_job mended(job.test.checkpoint());
    auto& grown = mended.test.topic(6);
    mended.read(grown, mended.test.topic(6));
    mended.test.end();
    CHECK(mended.test.rows() == lines{"?"});
}

TEST_CASE("topics may differ if their keys fall into the same key groups, or there is no table") {
    join_job folded;
    auto& profiles = folded.test.topic(128);
    folded.read(profiles, folded.test.topic(256));
    CHECK_NOTHROW(folded.test.commit());

    extras::consumer_driver<std::string> plain;
    plain.loop().read("clicks", plain.topic(4), [](const consumer_record&) {});
    plain.loop().read("views", plain.topic(6), [](const consumer_record&) {});
    plain.commit();
    CHECK(!has_logged(plain, "partitions_differ"));
}

} // namespace
} // namespace driver_test::joins
