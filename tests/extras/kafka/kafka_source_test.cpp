// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../connectors/source_reading.hpp"
#include "../support/joined.hpp"
#include "kafka_cluster.hpp"
#include "kafka_shared.hpp"

#include <extras/csv.hpp>
#include <extras/kafka/kafka_source.hpp>
#include <testing/source_suite.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>

namespace kafka_source_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using extras_test::containing;
using extras_test::joined;
using extras_test::kafka_cluster;
using kafka_broker_test::eventually;

namespace {

// The next record, for which it waits.
std::optional<stream::record> next(extras::kafka_source& from) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (std::chrono::steady_clock::now() < until) {
        if (const auto found = from.poll(0)) return found;
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
    return std::nullopt;
}

// Quiet, as the brokers go down on purpose, and quick to seek.
extras::kafka_source_options quiet(bool complete = false) {
    return {.complete = complete,
            .patience = std::chrono::seconds(60),
            .settings = {{"log_level", "0"}, {"fetch.wait.max.ms", "2"}}};
}

template <class Source>
bool is_answered(Source& from) {
    return eventually([&] {
        from.refresh();
        return from.partitions() != 0;
    });
}

} // namespace

TEST_CASE("a complete topic of Kafka is a source") {
    kafka_cluster cluster;
    cluster.make("in", 3);
    for (int i = 0; i < 60; ++i) {
        cluster.publish("in", 0, std::string(static_cast<std::size_t>(i % 5), 'a'));
        cluster.publish("in", 2, std::to_string(i));
    }
    cluster.flush();
    joinery::testing::source_suite suite(
        [&] { return extras::kafka_source(cluster.brokers(), "in", quiet(true)); });
    REQUIRE(joined(suite.run()) == "");
    REQUIRE(suite.records().size() == 3);
    CHECK(suite.records()[0].size() == 60);
    CHECK(suite.records()[2][59].bytes == "59");
}

TEST_CASE("messages come as they are published, through an outage; without an end, since a topic "
          "may always grow") {
    kafka_cluster cluster;
    cluster.make("in", 1);
    extras::kafka_source source(cluster.brokers(), "in", quiet());
    source.seek(0, 0);
    cluster.publish("in", 0, "before");
    cluster.flush();
    REQUIRE(next(source));
    cluster.stop(true);
    for (int i = 0; i < 50; ++i) {
        CHECK_FALSE(source.poll(0));
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
    cluster.stop(false);
    cluster.publish("in", 0, "after");
    cluster.flush();
    const auto record = next(source);
    REQUIRE(record);
    CHECK(record->bytes == "after");
    CHECK(record->offset == 1);
    CHECK_FALSE(source.ended(0));
}

TEST_CASE("a fetched message wakes the reader, also through a format") {
    using clock = std::chrono::steady_clock;
    kafka_cluster cluster;
    cluster.make("in", 1);
    extras::kafka_source source(cluster.brokers(), "in", quiet());
    const auto reader = std::make_shared<extras::detail::wakeup>();
    extras::csv rows(source, {.columns = {"text"}});
    REQUIRE(extras::detail::source_wakeup<decltype(rows)>::connect(rows, reader));
    REQUIRE(eventually([&] { return !source.poll(0) && source.caught_up(0); }));
    cluster.publish("in", 0, "news");
    cluster.flush();
    const auto deadline = clock::now() + std::chrono::seconds(20);
    do {
        reader->wait(deadline - clock::now());
        reader->reset();
    } while (!source.poll(0) && clock::now() < deadline);
    CHECK(clock::now() < deadline);
}

TEST_CASE("a partition is caught up again after its leader has changed") {
    kafka_cluster cluster(2);
    cluster.make("in", 1);
    extras::kafka_source source(cluster.brokers(), "in", quiet());
    for (const std::int32_t leader : {1, 2}) {
        cluster.lead("in", 0, leader);
        cluster.publish("in", 0, "text");
        cluster.flush();
        REQUIRE(next(source));
        CHECK(eventually([&] { return !source.poll(0) && source.caught_up(0); }));
    }
}

TEST_CASE("a source that starts while Kafka is down waits, and is never taken for empty") {
    kafka_cluster cluster;
    cluster.make("in", 2);
    cluster.hide("none");
    cluster.publish("in", 0, "text");
    cluster.flush();
    cluster.stop(true);
    auto options = quiet();
    options.patience = std::chrono::milliseconds(50);
    options.settings.emplace_back("reconnect.backoff.max.ms", "200");
    extras::kafka_source source(cluster.brokers(), "in", options);
    extras::csv missing(extras::kafka_source(cluster.brokers(), "none", options),
                        {.columns = {"a"}});
    CHECK_THROWS_AS(source.partitions(), stream::source_failure);
    CHECK_THROWS_AS(source.seek(0, 0), stream::source_failure);
    source.refresh();
    CHECK(source.partitions() == 0);
    CHECK(source.is_unreachable(0));
    CHECK(source.poll_warning(0).value_or("") == containing{"retrying"});
    cluster.stop(false);
    REQUIRE(is_answered(source));
    CHECK(source.partitions() == 2);
    CHECK(next(source));
    CHECK(eventually([&] { return !source.is_unreachable(0); }));
    CHECK_THROWS_WITH_AS(is_answered(missing), doctest::Contains("Unknown topic"),
                         stream::source_failure);
}

TEST_CASE("a partition ends only once its leader confirms the end") {
    kafka_cluster cluster;
    cluster.make("in", 1);
    cluster.publish("in", 0, "text");
    cluster.flush();
    cluster.fail_list_offsets(RD_KAFKA_RESP_ERR_OFFSET_NOT_AVAILABLE, 10'000);
    extras::kafka_source source(cluster.brokers(), "in", quiet(true));
    REQUIRE(next(source));
    CHECK(extras_test::reading(source, 2, std::chrono::milliseconds(300)) == "");
    cluster.fail_list_offsets(RD_KAFKA_RESP_ERR_OFFSET_NOT_AVAILABLE, 1);
    CHECK(extras_test::reading(source) == "end");
}

TEST_CASE("a leader that is down does not hold up the partitions of another") {
    kafka_cluster cluster(2);
    cluster.make("in", 2);
    cluster.lead("in", 0, 2);
    cluster.lead("in", 1, 1);
    extras::kafka_source source(cluster.brokers(), "in", quiet());
    cluster.stop(true);
    CHECK(eventually([&] { return !source.end_offset(1); }));
    cluster.publish("in", 0, "text");
    cluster.flush();
    REQUIRE(next(source));
    CHECK(eventually([&] { return !source.poll(0) && source.caught_up(0); }));
}

TEST_CASE("removed messages and a partition that is too short are reported") {
    kafka_cluster cluster;
    cluster.make("in", 1);
    // These brokers keep 5 MiB of a partition.
    for (int i = 0; i < 20; ++i) {
        cluster.publish("in", 0, std::string(500'000, 'x'));
        cluster.flush();
    }
    extras::kafka_source source(cluster.brokers(), "in", quiet());
    source.seek(0, 1);
    CHECK_THROWS_AS(next(source), stream::records_lost);
    const auto first = next(source);
    REQUIRE(first);
    CHECK(first->offset > 1);
    source.seek(0, 25);
    CHECK_THROWS_WITH_AS(next(source), doctest::Contains("partition 0 ends before offset 25"),
                         stream::source_failure);
    CHECK_THROWS_AS(source.poll(0), stream::source_failure);
    source.seek(0, 19);
    CHECK(next(source)->offset == 19);
}

TEST_CASE("a topic or a setting that there is not is named at once") {
    kafka_cluster cluster;
    cluster.hide("none");
    CHECK_THROWS_WITH_AS(extras::kafka_source(cluster.brokers(), "none", quiet()),
                         doctest::Contains("cannot read the topic none"), stream::source_failure);
    CHECK_THROWS_WITH_AS(
        extras::kafka_source(cluster.brokers(), "in", {.settings = {{"colour", "red"}}}),
        doctest::Contains("colour"), stream::source_failure);
}

TEST_CASE("a lasting fetch error is warned of, and throws if no retry mends it") {
    kafka_cluster cluster;
    cluster.make("in", 1);
    cluster.publish("in", 0, "text");
    cluster.flush();
    auto options = quiet();
    options.patience = std::chrono::seconds(2);
    options.settings.emplace_back("fetch.error.backoff.ms", "20");
    extras::kafka_source source(cluster.brokers(), "in", options);
    REQUIRE(is_answered(source));

    cluster.fail_fetches(RD_KAFKA_RESP_ERR_UNKNOWN, 10'000);
    CHECK(extras_test::warning(source, "Fetch") == containing{"Unknown broker error"});
    // The client retries this one without a word.
    cluster.fail_fetches(RD_KAFKA_RESP_ERR_KAFKA_STORAGE_ERROR, 10'000);
    source.seek(0, 0);
    CHECK(extras_test::warning(source, "progress") == containing{"no progress at offset 0"});
    cluster.fail_fetches(RD_KAFKA_RESP_ERR_UNSUPPORTED_COMPRESSION_TYPE, 10'000);
    CHECK_THROWS_WITH_AS(next(source), doctest::Contains("Unsupported compression type"),
                         stream::source_failure);
}

TEST_CASE("no error has the value of a secret setting, or a password in an address") {
    kafka_cluster cluster;
    const auto refusal = [](const std::string& brokers, const extras::kafka_source_options& with) {
        try {
            const extras::kafka_source source(brokers, "in", with);
        } catch (const stream::source_failure& thrown) {
            return std::string(thrown.what());
        }
        return std::string();
    };
    CHECK(refusal(cluster.brokers(), {.settings = {{"sasl.password=hidden", ""}}}) ==
          containing{"\"sasl.password=***\""});
    const std::string address = refusal("anna:hidden@" + cluster.brokers(), quiet());
    CHECK(address == containing{"credentials belong in the settings"});
    CHECK(address.find("hidden") == std::string::npos);
}

} // namespace kafka_source_test
