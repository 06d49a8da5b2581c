// SPDX-License-Identifier: Apache-2.0
// Leaders that are cut off, killed and frozen. All cases share three brokers of Apache Kafka.
#include <doctest/doctest.h>

#include "../connectors/source_reading.hpp"
#include "../support/child.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "kafka_producer.hpp"
#include "kafka_shared.hpp"
#include "kafka_steps.hpp"
#include "kafka_three_brokers.hpp"

#include <extras/kafka/kafka_sink.hpp>
#include <extras/kafka/kafka_source.hpp>

#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <thread>

namespace kafka_failover_test {

using namespace std::chrono_literals;
using extras_test::containing;
using extras_test::kafka_producer;
using extras_test::reading;
using kafka_broker_test::eventually;
using kafka_broker_test::open;

namespace {

extras_test::kafka_three_brokers& whole_cluster() {
    static extras_test::kafka_three_brokers three;
    three.revive();
    return three;
}

kafka_producer producer_of(const extras_test::kafka_three_brokers& cluster) {
    return kafka_producer(cluster.address(), {{"enable.idempotence", "true"},
                                              {"topic.metadata.refresh.interval.ms", "500"},
                                              {"metadata.max.age.ms", "60000"}});
}

// For a condition that asks a broker, or writes to one.
template <class Condition>
bool in_time(Condition holds) {
    return eventually(
        [&] {
            std::this_thread::sleep_for(100ms);
            return holds();
        },
        180s);
}

// A client that hears from one broker that there is no such topic gives up.
void await_everywhere(const std::string& topic) {
    for (const int n : {1, 2, 3}) {
        const std::string address = whole_cluster().address(n);
        REQUIRE(in_time([&] { return kafka_producer(address).state_of(topic).leader > 0; }));
    }
}

} // namespace

TEST_CASE("three brokers: a leader that alone is cut off is warned of, and its lag is unknown") {
    if (!extras_test::has_kafka()) return;
    auto& cluster = whole_cluster();
    auto producer = producer_of(cluster);
    producer.make("cut", {{"min.insync.replicas", "1"}}, 1, {2});
    await_everywhere("cut");
    auto source = open("cut", false, 1s, cluster.proxied_address());
    REQUIRE(eventually([&] { return !source.poll(0) && source.caught_up(0); }));
    cluster.cut_off(2, true);
    producer.publish("cut", 2);
    CHECK(extras_test::warning(source, "the leader") == containing{"the leader of partition 0"});
    CHECK(eventually([&] { return source.is_unreachable(0) && !source.end_offset(0); }));
    cluster.cut_off(2, false);
    CHECK(reading(source, 2) == "0 1");
    CHECK(eventually([&] { return !source.is_unreachable(0) && source.end_offset(0) == 2; }));
}

TEST_CASE("three brokers: a topic that is made anew while the source is cut off is not read on") {
    if (!extras_test::has_kafka()) return;
    auto& cluster = whole_cluster();
    const auto fill = [&](int count, const std::string& key) {
        auto producer = producer_of(cluster);
        producer.make("anew", {{"min.insync.replicas", "1"}});
        await_everywhere("anew");
        producer.publish("anew", count, key);
    };
    fill(2, "old");
    auto source = open("anew", false, 20s, cluster.proxied_address());
    REQUIRE(reading(source, 2) == "0 1");
    for (const int n : {1, 2, 3}) cluster.cut_off(n, true);
    producer_of(cluster).remove("anew");
    fill(4, "new");
    for (const int n : {1, 2, 3}) cluster.cut_off(n, false);
    // A broker that lags may also say that there is no such topic.
    CHECK_THROWS_AS(reading(source, 3), joinery::stream::source_failure);
}

TEST_CASE("three brokers: a complete topic does not end at a new leader's old high watermark") {
    if (!extras_test::has_kafka()) return;
    auto& cluster = whole_cluster();
    auto producer = producer_of(cluster);
    producer.make("closed", {}, 1, {2, 3});
    await_everywhere("closed");
    kafka_producer::state before;
    REQUIRE(in_time([&] { return (before = producer.state_of("closed")).in_sync == 2; }));
    producer.publish("closed", 3); // the follower learns the high watermark one fetch later
    cluster.kill(before.leader);
    REQUIRE(in_time([&] { return producer.state_of("closed").leader == 5 - before.leader; }));
    auto source = open("closed", true, 20s, cluster.address());
    cluster.revive();
    CHECK(reading(source, 4, 180s) == "0 1 2 end");
}

// Kafka 4.3.0 to 4.3.2 and 4.4.0 fail this (KAFKA-20734).
TEST_CASE("three brokers: a commit reaches a partition that had no leader, and outlives an abort") {
    if (!extras_test::has_kafka()) return;
    using namespace kafka_broker_test::kafka_steps;
    auto& cluster = whole_cluster();
    auto producer = producer_of(cluster);
    producer.make("orphan", {{"min.insync.replicas", "1"}}, 1, {2});
    await_everywhere("orphan");
    extras::kafka_sink sink(cluster.address(), "orphan", {.timeout = 180s, .backoff = 50ms});
    REQUIRE(commits(sink, step("", "1"), no_rows));
    REQUIRE(in_time([&] { return producer.state_of("orphan").is_all_in_sync; }));

    extras::detail::kafka_topics log(cluster.address(), {{"log_level", "0"}}, {}, 180s);
    const auto send_and_await = [&](extras::kafka_transaction& out, const std::string& value) {
        const std::int64_t end = log.ask_high_watermark("orphan", 0);
        out.send("orphan", "key", value);
        REQUIRE(in_time([&] { return log.ask_high_watermark("orphan", 0) > end; }));
        std::this_thread::sleep_for(1s); // for the acknowledgement
    };
    sink.commit(step("1", "2"), [&](extras::kafka_transaction& out) {
        send_and_await(out, "first");
        cluster.kill(2);
        REQUIRE(in_time([&] { return producer.state_of("orphan").is_leaderless; }));
    });
    REQUIRE(sink.read_key(p0) == key("2")); // the coordinator has sent what markers it can
    cluster.revive();

    const auto fails = [&](extras::kafka_transaction& out) {
        send_and_await(out, "aborted");
        throw std::runtime_error("no row");
    };
    CHECK_THROWS_WITH(sink.commit(step("2", "3"), fails), "no row");
    REQUIRE(commits(sink, step("2", "3"), row("orphan", "second")));
    auto output = open("orphan", true, 20s, cluster.address());
    std::string rows;
    CHECK(in_time([&] {
        while (const auto each = output.poll(0)) rows += std::string(each->bytes) + ' ';
        return output.ended(0);
    }));
    CHECK(rows == "first second ");
}

TEST_CASE("three brokers: a live job writes each row once and in order, while it is killed and "
          "leaders are cut off, frozen and killed") {
    if (!extras_test::has_kafka()) return;
    auto& cluster = whole_cluster();
    auto shop = producer_of(cluster);
    shop.make("sales", {{"retention.ms", "-1"}}, 1, {2, 3, 1});
    shop.make("minutes", {}, 1, {3, 2, 1});
    await_everywhere("minutes");
    const extras_test::scratch folder;
    auto output = open("minutes", false, 20s, cluster.address());
    std::int64_t sold = 0;
    std::int64_t rows = 0;
    // A minute has ten sales, whose prices are their numbers. One is in flight at a time: before
    // librdkafka 2.3, a second one during a failover can be fatal to an idempotent producer.
    const auto sell_until = [&](auto holds) {
        const bool has_held = in_time([&] {
            if (shop.is_flushed()) {
                shop.send("sales", 0, std::to_string(sold), "tea", 1 + sold * 6000);
                ++sold;
            }
            for (; const auto row = output.poll(0); ++rows)
                REQUIRE(std::string(row->bytes) == '[' + std::to_string(rows) + R"(,"tea",10,)" +
                                                       std::to_string(100 * rows + 45) + ']');
            return holds();
        });
        REQUIRE_MESSAGE(has_held, extras_test::read_file(folder.path() / "log"));
    };
    const auto catch_up = [&] { sell_until([&, due = sold / 10] { return rows > due; }); };
    const auto start = [&] {
        return kafka_broker_test::run_case("the live job", folder.path(),
                                           cluster.proxied_address());
    };
    sell_until([&] { return shop.state_of("minutes").in_sync == 3; });
    {
        const auto job = start();
        catch_up();
        cluster.cut_off(2, true);
        sell_until([&, due = sold + 10] { return sold == due; });
        cluster.cut_off(2, false);
        cluster.freeze(3, true);
        sell_until([&] {
            const int count = shop.state_of("minutes").in_sync;
            return count == 1 || count == 2;
        });
        cluster.freeze(3, false);
        catch_up();
    }
    const auto job = start();
    catch_up();
    // A partition whose other replicas lag would wait for the dead one.
    sell_until([&] { return shop.state_of("minutes").is_all_in_sync; });
    cluster.kill(2);
    catch_up();
}

} // namespace kafka_failover_test
