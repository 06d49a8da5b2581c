// SPDX-License-Identifier: Apache-2.0
// A consumer's broadcast topics and its start at a time, on the broker of extras.kafka_broker.
#include <doctest/doctest.h>

#include "../runtime/consumer_job.hpp"
#include "kafka_producer.hpp"
#include "kafka_shared.hpp"

#include <set>
#include <string>
#include <thread>

namespace kafka_consumer_test {

using namespace joinery;
using namespace std::chrono_literals;
using consumer_test::consumer_job;
using consumer_test::consumer_worker;
using consumer_test::lines;
using extras_test::kafka_producer;
using kafka_broker_test::broker;

/// Reads the topics NAME-orders and NAME-rates, and emits each order with whether it has its rate.
struct rated_worker {
    extras::kafka_source orders, rates;
    std::set<std::string> known;
    consumer_worker worker;

    rated_worker(consumer_job& job, const std::string& name)
        : orders(kafka_broker_test::open(name + "-orders", false)),
          rates(kafka_broker_test::open(name + "-rates", false)),
          worker(job) {
        const auto on_rate = [this](const stream::message& rate) { known.emplace(rate.bytes); };
        worker.loop.read_everywhere("rates", rates, on_rate);
        worker.loop.read("orders", orders, [this](const extras::consumer_record& order) {
            const std::string currency(order.bytes);
            worker.output.emit(order.group, currency + (known.contains(currency) ? "+" : "-"));
        });
        worker.start();
    }
};

void write(kafka_producer& producer, const std::string& topic, const std::string& value) {
    producer.send(topic, 0, value);
    producer.flush();
}

TEST_CASE_FIXTURE(consumer_job, "Kafka: an open transaction in a broadcast topic holds up a "
                                "worker's start, but no restore") {
    if (!extras_test::has_kafka()) return;
    kafka_producer shop(broker().address()), bank(broker().address(), {{"transactional.id", "b"}});
    for (const char* topic : {"open-orders", "open-rates"}) shop.make(topic);
    bank.begin();
    write(bank, "open-rates", "eur");
    write(shop, "open-orders", "eur");

    rated_worker reader(*this, "open");
    for (const auto end = std::chrono::steady_clock::now() + 2s;
         std::chrono::steady_clock::now() < end;)
        reader.worker.loop.step(20ms);
    CHECK(rows().empty());
    bank.commit();
    REQUIRE(reader.worker.delivers({"eur+"}));

    bank.begin();
    write(bank, "open-rates", "usd");
    auto& checkpoints = reader.worker.loop.checkpoints();
    const std::uint64_t generation = checkpoints.status().generation;
    checkpoints.fail(generation, "a recovery");
    REQUIRE(reader.worker.reaches([&] { return checkpoints.status().generation > generation; }));
    write(shop, "open-orders", "usd");
    CHECK(reader.worker.delivers({"eur+", "usd-"}));
    bank.abort();
}

TEST_CASE_FIXTURE(consumer_job, "Kafka: a record sees the broadcast message before it, "
                                "and waits for no open transaction") {
    if (!extras_test::has_kafka()) return;
    kafka_producer shop(broker().address()), bank(broker().address(), {{"transactional.id", "b"}});
    for (const char* topic : {"race-orders", "race-rates"}) shop.make(topic);
    rated_worker reader(*this, "race");
    reader.worker.run_epochs(1);

    lines expected;
    for (int i = 0; i < 200; ++i) expected.push_back(std::to_string(i) + '+');
    {
        const std::jthread writer([&] {
            for (std::size_t i = 0; i < expected.size(); ++i) {
                write(shop, "race-rates", std::to_string(i));
                write(shop, "race-orders", std::to_string(i));
            }
        });
        CHECK(reader.worker.delivers(expected));
    }
    bank.begin();
    write(bank, "race-rates", "usd");
    write(shop, "race-orders", "usd");
    expected.emplace_back("usd-");
    CHECK(reader.worker.delivers(expected));
    bank.abort();
}

TEST_CASE_FIXTURE(consumer_job,
                  "Kafka: a broadcast topic warns of removed messages unless it is compacted") {
    if (!extras_test::has_kafka()) return;
    kafka_producer shop(broker().address());
    for (const std::string name : {"compact", "delete"}) {
        shop.make(name + "-orders");
        shop.make(name + "-rates",
                  {{"cleanup.policy", name == "delete" ? name : "compact,delete"}});
        shop.publish(name + "-rates", 10);
        shop.remove_before(name + "-rates", 6);
        options.job = name;
        rated_worker reader(*this, name);
        reader.worker.run_epochs(1);
        CHECK(has_logged("records_lost") == (name == "delete"));
    }
    CHECK(logs("records_lost", "rates/0 has lost records: its topic is not compacted, and offsets "
                               "0 to 5 have been removed"));
}

TEST_CASE_FIXTURE(consumer_job, "Kafka: a start at a time is not misled by transaction markers") {
    if (!extras_test::has_kafka()) return;
    kafka_producer producer(broker().address(), {{"transactional.id", "history"}});
    producer.make("history", {{"retention.ms", "-1"}});
    for (std::int64_t second = 1; second <= 5; ++second) {
        producer.begin();
        producer.send("history", 0, std::to_string(second) + "s", {}, second * 1000);
        producer.commit();
    }
    auto source = kafka_broker_test::open("history", false);
    consumer_worker worker(*this);
    worker.loop.read("history", source, worker.counter(), {.starts_at = stream::timestamp(4s)});
    worker.start();
    CHECK(worker.delivers({"4s1", "5s1"}));
}

} // namespace kafka_consumer_test
