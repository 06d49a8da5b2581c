// SPDX-License-Identifier: Apache-2.0
// kafka_source and kafka_sink against Apache Kafka, with slow answers and slow links.
#include <doctest/doctest.h>

#include "../connectors/live_steps.hpp"
#include "../connectors/source_reading.hpp"
#include "../support/slow_proxy.hpp"
#include "kafka_producer.hpp"
#include "kafka_shared.hpp"

#include <extras/kafka/kafka_sink.hpp>
#include <extras/kafka/kafka_source.hpp>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <string>
#include <thread>

namespace kafka_slow_test {

using namespace std::chrono_literals;
using extras_test::eventually;
using extras_test::kafka_producer;
using extras_test::reading;
using joinery::extras::kafka_source;
using kafka_broker_test::broker;

namespace {

// Keeps the clients of a source from reading answers, while their connections stay open.
class slow_link {
public:
    std::atomic<bool> holds_fetches = false;
    std::atomic<bool> holds_offsets = false; ///< of the client that asks about the topic
    std::atomic<int> held = 0;

    // Each fetch has one batch, and the broker answers it after `wait`.
    kafka_source open(const std::string& topic, std::chrono::milliseconds wait) {
        const auto configure = [this](rd_kafka_conf_t* made) {
            rd_kafka_conf_interceptor_add_on_new(made, "link", on_new, this);
        };
        return {broker().address(),
                topic,
                {.patience = 60s,
                 .settings = {{"log_level", "0"},
                              {"max.partition.fetch.bytes", "1"},
                              {"fetch.min.bytes", "100000"},
                              {"fetch.wait.max.ms", std::to_string(wait.count())}},
                 .configure = configure}};
    }

private:
    static rd_kafka_resp_err_t on_new(rd_kafka_t* client, const rd_kafka_conf_t*, void* self, char*,
                                      std::size_t) {
        auto& link = *static_cast<slow_link*>(self);
        if (link.fetcher_ == nullptr) link.fetcher_ = client;
        return rd_kafka_interceptor_add_on_request_sent(client, "link", on_sent, self);
    }
    static rd_kafka_resp_err_t on_sent(rd_kafka_t* client, int, const char*, std::int32_t,
                                       std::int16_t request, std::int16_t, std::int32_t,
                                       std::size_t, void* self) {
        constexpr std::int16_t fetch = 1, list_offsets = 2;
        auto& link = *static_cast<slow_link*>(self);
        const auto may_pass = [&] {
            return client == link.fetcher_ ? request != fetch || !link.holds_fetches
                                           : request != list_offsets || !link.holds_offsets;
        };
        if (!may_pass()) ++link.held;
        eventually(may_pass, 90s);
        return RD_KAFKA_RESP_ERR_NO_ERROR;
    }

    std::atomic<rd_kafka_t*> fetcher_ = nullptr; ///< the first client
};

void fill(const std::string& topic, int count, const std::string& key = "key") {
    kafka_producer producer(broker().address());
    producer.make(topic);
    producer.publish(topic, count, key);
}

extras_test::slow_proxy link_of(std::size_t rate) {
    return {broker().address_behind_proxy(), rate, extras_test::kafka_broker::proxy_port};
}

} // namespace

TEST_CASE("Kafka: slow fetches get further, also while the leader answers nothing else") {
    if (!extras_test::has_kafka()) return;
    fill("delayed", 3);
    slow_link sound, starved;
    starved.holds_offsets = true;
    auto first = sound.open("delayed", 2100ms);
    auto second = starved.open("delayed", 2100ms);
    std::string of_second;
    std::thread beside([&] { of_second = reading(second, 2); });
    CHECK(reading(first, 3) == "0 1 2");
    beside.join();
    CHECK(of_second == "0 1");
    starved.holds_offsets = false;
}

TEST_CASE("Kafka: a topic that is made anew behind a stalled link is not read on") {
    if (!extras_test::has_kafka()) return;
    fill("stalled", 2, "old");
    slow_link link;
    auto source = link.open("stalled", 5ms);
    REQUIRE(reading(source, 2) == "0 1");
    link.holds_fetches = link.holds_offsets = true;
    REQUIRE(eventually([&] { return link.held == 2; }));
    std::this_thread::sleep_for(2100ms);
    kafka_producer(broker().address()).remove("stalled");
    fill("stalled", 4, "new");
    link.holds_fetches = false;
    CHECK_THROWS_AS(reading(source, 3), joinery::stream::source_failure);
    link.holds_offsets = false;
}

TEST_CASE("Kafka: a sink fills a slow link with steps that take longer than the timeout") {
    if (!extras_test::has_kafka()) return;
    constexpr std::size_t rate = 500'000, rows = 2000;
    const std::string row(1000, 'r');
    const auto link = link_of(rate);
    kafka_producer(broker().address()).make("distant");
    joinery::extras::kafka_sink sink(link.address(), "distant", {.timeout = 2s, .backoff = 1ms});
    int steps = 0;
    const auto commits = [&] {
        try {
            sink.commit(extras_test::live_step(steps + 1), [&](auto& out) {
                for (std::size_t i = 0; i < rows; ++i) out.send("distant", "key", row);
            });
        } catch (const joinery::stream::store_failure& failure) {
            MESSAGE(std::string(failure.what()));
            return false;
        }
        return ++steps > 0;
    };
    REQUIRE(eventually(commits)); // the first try shows the sink how long a step takes
    CHECK(link.is_filled_by("commit", rows * row.size(), commits));
}

TEST_CASE("Kafka: a source fills a link on which a fetch takes four seconds") {
    if (!extras_test::has_kafka()) return;
    constexpr std::size_t rate = 240'000, rows = 1900, size = 1000;
    kafka_producer producer(broker().address(), {{"linger.ms", "1000"}});
    producer.make("remote");
    for (std::size_t i = 0; i < rows; ++i) producer.send("remote", 0, std::string(size, 'r'));
    producer.flush();
    const auto link = link_of(rate);
    kafka_source source(link.address(), "remote", {.patience = 60s});
    CHECK(link.is_filled_by("poll", rows * size, [&] {
        source.seek(0, 0);
        std::size_t count = 0;
        return eventually([&] {
            while (source.poll(0)) ++count;
            return count == rows;
        });
    }));
}

} // namespace kafka_slow_test
