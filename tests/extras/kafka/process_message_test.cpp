// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../support/scratch.hpp"
#include "kafka_cluster.hpp"

#include <crdt/g_counter.hpp>
#include <extras/kafka/process_message.hpp>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace process_message_test {

namespace crdt = joinery::crdt;
namespace extras = joinery::extras;
namespace stream = joinery::stream;

struct record_count {
    using batch = std::uint64_t;
    using totals = crdt::g_counter;
    static void process(batch& count, std::string_view /*record*/) { ++count; }
    static totals fold(batch count, crdt::replica_id by, totals all) {
        return all.increment(by, count);
    }
};

/// The first message of partition 0 at or behind `offset`, by a new client, goes to the worker.
std::int64_t consume(extras::shared_worker<record_count>& worker, const std::string& brokers,
                     std::int64_t offset) {
    const std::unique_ptr<RdKafka::Conf> settings(
        RdKafka::Conf::create(RdKafka::Conf::CONF_GLOBAL));
    std::string error;
    settings->set("bootstrap.servers", brokers, error);
    settings->set("group.id", "test", error);
    settings->set("enable.auto.commit", "false", error);
    settings->set("auto.offset.reset", "earliest", error);
    const std::unique_ptr<RdKafka::KafkaConsumer> client(
        RdKafka::KafkaConsumer::create(settings.get(), error));
    REQUIRE_MESSAGE(client, error);
    const std::unique_ptr<RdKafka::TopicPartition> from(
        RdKafka::TopicPartition::create("orders", 0, offset));
    client->assign({from.get()});
    std::int64_t found = -1;
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(120);
    while (found < 0 && std::chrono::steady_clock::now() < end) {
        const std::unique_ptr<RdKafka::Message> next(client->consume(10));
        extras::process_message(worker, *client, *next); // timeouts too
        if (next->err() == RdKafka::ERR_NO_ERROR) found = next->offset();
    }
    client->close();
    return found;
}

TEST_CASE("messages are processed, and one behind removed records stops its partition") {
    extras_test::kafka_cluster cluster;
    cluster.make("orders", 1);
    cluster.publish("orders", 0, "tea");
    cluster.flush();

    const extras_test::scratch place;
    extras::host_settings settings;
    settings.name = "anna";
    settings.listen = "127.0.0.1:0";
    settings.data = place.path();
    stream::worker_options options;
    options.copies = 1;
    extras::shared_worker<record_count> worker(settings, options);
    const auto has_stopped = [](auto& its) { return its.stopped(0).has_value(); };

    CHECK(consume(worker, cluster.brokers(), worker.assign(0)) == 0);
    CHECK(worker.locked([](auto& its) { return its.at(0).next(); }) == 1);
    CHECK_FALSE(worker.locked(has_stopped));

    for (int i = 0; i < 16; ++i) { // these brokers retain 5 MB
        cluster.publish("orders", 0, std::string(500'000, 'x'));
        cluster.flush();
    }
    CHECK(consume(worker, cluster.brokers(), 1) > 1);
    CHECK(worker.locked(has_stopped));
}

} // namespace process_message_test
