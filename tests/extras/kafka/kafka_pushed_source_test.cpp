// SPDX-License-Identifier: Apache-2.0
// kafka_pushed_source on the broker of extras.kafka_broker, steered as an extras::consumer does.
#include <doctest/doctest.h>

#include "../support/scratch.hpp"
#include "kafka_producer.hpp"
#include "kafka_shared.hpp"

#include <extras/kafka/kafka_pushed_source.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <librdkafka/rdkafka.h>
#include <map>
#include <memory>
#include <numeric>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace kafka_broker_test {
namespace {

using joinery::extras::kafka_pushed_source;
using client_settings = std::map<std::string, std::string>;

class own_client {
public:
    explicit own_client(client_settings settings = {},
                        const std::string& address = broker().address()) {
        settings.insert({{"bootstrap.servers", address},
                         {"group.id", "own"},
                         {"enable.auto.commit", "false"},
                         {"auto.offset.reset", "error"},
                         {"fetch.wait.max.ms", "20"},
                         {"log_level", "0"}});
        rd_kafka_conf_t* conf = rd_kafka_conf_new();
        for (const auto& [key, value] : settings)
            REQUIRE(rd_kafka_conf_set(conf, key.c_str(), value.c_str(), nullptr, 0) ==
                    RD_KAFKA_CONF_OK);
        client_ = rd_kafka_new(RD_KAFKA_CONSUMER, conf, nullptr, 0);
        REQUIRE(client_ != nullptr);
    }
    own_client(const own_client&) = delete;
    own_client& operator=(const own_client&) = delete;
    ~own_client() { rd_kafka_destroy(client_); }

    rd_kafka_t* get() const { return client_; }

    /// Whether a record came within 100 ms.
    bool push_one(kafka_pushed_source& source) const {
        rd_kafka_message_t* polled = rd_kafka_consumer_poll(client_, 100);
        const bool is_pushed = source.push(polled);
        if (polled != nullptr) rd_kafka_message_destroy(polled);
        return is_pushed;
    }
    joinery::stream::message next(kafka_pushed_source& source, std::uint32_t partition) const {
        std::optional<joinery::stream::message> found;
        REQUIRE(eventually([&] {
            found = source.poll_message(partition);
            if (!found) push_one(source);
            return found.has_value();
        }));
        return found.value_or(joinery::stream::message{});
    }

private:
    rd_kafka_t* client_ = nullptr;
};

/// Partition 0 of a source with the brokers, as a consumer reads it.
struct watched_partition {
    explicit watched_partition(const std::string& topic,
                               const std::string& address = broker().address())
        : client({{"enable.partition.eof", "true"}, {"check.crcs", "true"}}, address),
          source(client.get(), topic, address, {.patience = 60s, .read_ahead = 0}),
          port(joinery::extras::detail::make_source_port(source)) {
        REQUIRE(eventually([&] { return port->refresh() == 1; }));
        port->assign({{0, {}}});
        port->seek(0, {}, {});
        REQUIRE_FALSE(port->poll(0));
    }

    joinery::extras::detail::kafka_message poll_client() const {
        joinery::extras::detail::kafka_message polled;
        REQUIRE(eventually([&] {
            polled.reset(rd_kafka_consumer_poll(client.get(), 100));
            return polled != nullptr;
        }));
        return polled;
    }
    std::uint64_t next_offset() {
        std::optional<joinery::stream::message> found;
        REQUIRE(eventually([&] {
            found = port->poll(0);
            if (!found) client.push_one(source);
            return found.has_value();
        }));
        return found.value_or(joinery::stream::message{}).offset;
    }

    own_client client;
    kafka_pushed_source source;
    std::unique_ptr<joinery::extras::detail::source_port> port;
};

} // namespace

TEST_CASE("Kafka: a client of one's own reads the partitions and offsets that are assigned") {
    if (!extras_test::has_kafka()) return;
    extras_test::kafka_producer producer(broker().address());
    producer.make("pushed", {{"retention.ms", "-1"}}, 2);
    for (std::int32_t p = 0; p < 2; ++p)
        for (const std::string value : {"a", "b", "c"})
            producer.send("pushed", p, value + std::to_string(p), "key", 5000, "trace");
    producer.flush();

    const own_client client;
    kafka_pushed_source source(client.get(), "pushed");
    CHECK(source.partitions() == 2);
    source.assign({{0, 1}});
    const joinery::stream::message first = client.next(source, 0);
    CHECK(spelled(first) == "key=b0 trace:trace");
    CHECK(first.offset == 1);
    CHECK(first.timestamp == joinery::stream::timestamp(5s));

    source.assign({{0, std::nullopt}, {1, 2}}); // a restore goes back, and adds a partition
    CHECK(client.next(source, 0).bytes == "a0");
    CHECK(client.next(source, 1).bytes == "c1");
    source.assign({{1, 0}});
    for (const char* value : {"a1", "b1", "c1"}) CHECK(client.next(source, 1).bytes == value);
    CHECK_FALSE(client.push_one(source));
    CHECK_FALSE(source.poll_warning(1));
}

TEST_CASE("Kafka: a full queue pauses a client of one's own, which resumes without a gap") {
    if (!extras_test::has_kafka()) return;
    constexpr std::size_t records = 300;
    extras_test::kafka_producer producer(broker().address());
    producer.make("paused");
    for (std::size_t i = 0; i < records; ++i) producer.send("paused", 0, std::string(10'000, 'x'));
    producer.flush();

    const own_client client;
    kafka_pushed_source source(client.get(), "paused");
    source.assign({{0, std::nullopt}});
    REQUIRE(eventually([&] { return client.push_one(source); }));
    std::size_t queued = 1;
    while (client.push_one(source)) ++queued;
    CHECK(queued < records / 2);

    std::vector<std::uint64_t> offsets, wanted(records);
    std::iota(wanted.begin(), wanted.end(), 0);
    while (offsets.size() < records) offsets.push_back(client.next(source, 0).offset);
    CHECK(offsets == wanted);
}

TEST_CASE("Kafka: a client of one's own must not skip records, subscribe, or lack its topic") {
    if (!extras_test::has_kafka()) return;
    extras_test::kafka_producer(broker().address()).make("refusals");
    const own_client resetting(client_settings{{"auto.offset.reset", "earliest"}});
    CHECK_THROWS_AS(kafka_pushed_source(resetting.get(), "refusals"), std::invalid_argument);

    const own_client client;
    CHECK_THROWS_AS(kafka_pushed_source(client.get(), "absent"), joinery::stream::source_failure);
    kafka_pushed_source source(client.get(), "refusals");
    rd_kafka_topic_partition_list_t* topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(topics, "refusals", RD_KAFKA_PARTITION_UA);
    CHECK(rd_kafka_subscribe(client.get(), topics) == RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_topic_partition_list_destroy(topics);
    CHECK_THROWS_WITH(source.assign({{0, 0}}), doctest::Contains("must not subscribe"));
}

TEST_CASE("Kafka: a pushed record tells a null key or value from an empty one") {
    if (!extras_test::has_kafka()) return;
    extras_test::kafka_producer producer(broker().address());
    producer.make("pushed-nulls");
    producer.send_nullable("pushed-nulls", nullptr, "");
    producer.send_nullable("pushed-nulls", "", nullptr);
    producer.flush();

    const own_client client;
    kafka_pushed_source source(client.get(), "pushed-nulls");
    source.assign({{0, 0}});
    for (const bool is_tombstone : {false, true}) {
        const joinery::stream::message record = client.next(source, 0);
        CHECK(record.has_null_key == !is_tombstone);
        CHECK(record.has_null_value == is_tombstone);
    }
}

TEST_CASE("Kafka: a watched source passes a skipped record, but none that is only polled") {
    if (!extras_test::has_kafka()) return;
    extras_test::kafka_producer producer(broker().address());
    producer.make("skipped");
    producer.publish("skipped", 2);
    CHECK_THROWS_WITH(kafka_pushed_source(own_client().get(), "skipped", broker().address()),
                      doctest::Contains("enable.partition.eof=true"));

    watched_partition partition("skipped");
    const auto first = partition.poll_client(), second = partition.poll_client();
    const auto end = partition.poll_client();
    CHECK(partition.source.skip(first.get()));
    REQUIRE(eventually([&] {
        CHECK_FALSE(partition.port->poll(0));
        return partition.port->polled_until(0) && partition.port->end_offset(0) == 2U;
    }));
    CHECK(partition.port->polled_until(0) == 1U);
    CHECK(partition.port->is_awaited(0, 1));

    CHECK(partition.source.push(second.get()));
    CHECK(partition.source.push(end.get()));
    CHECK(partition.next_offset() == 1);
    CHECK(eventually([&] { return !partition.port->poll(0) && partition.port->caught_up(0); }));
}

TEST_CASE("Kafka: a full batch stops a watched client, whose poll then does not hold up records") {
    if (!extras_test::has_kafka()) return;
    constexpr std::uint64_t records = 200;
    extras_test::kafka_producer producer(broker().address());
    producer.make("batches");
    for (std::uint64_t i = 0; i < records; ++i)
        producer.send("batches", 0, std::string(10'000, 'x'));
    producer.flush();

    watched_partition partition("batches");
    REQUIRE(eventually([&] { return partition.client.push_one(partition.source); }));
    std::uint64_t pushed = 1;
    while (partition.client.push_one(partition.source)) ++pushed;
    CHECK(pushed < records / 2);
    for (std::uint64_t offset = 0; offset < records; ++offset)
        REQUIRE(partition.next_offset() == offset);

    producer.publish("batches", 2);
    for (joinery::extras::detail::kafka_message polled;
         !polled || polled->offset < static_cast<std::int64_t>(records + 2);) {
        polled = partition.poll_client();
        partition.source.push(polled.get());
    }
    REQUIRE(partition.next_offset() == records);
    const auto began = std::chrono::steady_clock::now();
    CHECK(rd_kafka_consumer_poll(partition.client.get(), 20'000) == nullptr);
    CHECK(std::chrono::steady_clock::now() - began < 10s);
}

TEST_CASE("the watched client of librdkafka 2.8" * doctest::skip()) {
    REQUIRE(std::string(rd_kafka_version_str()).starts_with("2.8."));
    const std::string address = extras_test::read_file("address");
    extras_test::kafka_producer producer(address);
    producer.make("steady");
    watched_partition partition("steady", address);

    std::vector<std::chrono::steady_clock::duration> delays;
    for (std::uint64_t offset = 0; offset < 15; ++offset) {
        producer.send("steady", 0, std::string(10'000, 'x'));
        producer.flush();
        const auto sent = std::chrono::steady_clock::now();
        REQUIRE(partition.next_offset() == offset);
        delays.push_back(std::chrono::steady_clock::now() - sent);
    }
    std::ranges::sort(delays);
    CHECK(delays[delays.size() / 2] / 1ms < 700);
}

// From 2.2 to 2.9, a full queue holds a partition back for a second by default, even after a seek.
TEST_CASE("Kafka: with librdkafka 2.8, the check of a batch does not wait for a fetch backoff") {
    const auto bundled = extras_test::setup_folder() / "librdkafka-2.8/confluent_kafka.libs";
    if (!extras_test::has_kafka() ||
        !joinery_test::has(std::filesystem::exists(bundled), "build/librdkafka-2.8"))
        return;
    const extras_test::scratch folder;
    for (const auto& each : std::filesystem::directory_iterator(bundled))
        if (each.path().filename().string().starts_with("librdkafka"))
            std::filesystem::create_symlink(each, folder.path() / "librdkafka.so.1");

    auto reader = run_case("the watched client of librdkafka 2.8", folder.path(),
                           broker().address(), {"LD_LIBRARY_PATH=" + folder.path().string()});
    CHECK_MESSAGE(reader.wait() == 0, reader.output());
}

TEST_CASE("Kafka: a watched source stops at a damaged record if its client verifies checksums") {
    if (!extras_test::has_kafka()) return;
    extras_test::kafka_producer producer(broker().address());
    producer.make("pushed-damage");
    producer.send("pushed-damage", 0, "pays 100");
    producer.flush();
    flip_bit("pushed-damage");

    watched_partition partition("pushed-damage");
    const auto has_record = [&] {
        partition.client.push_one(partition.source);
        return partition.port->poll(0).has_value();
    };
    CHECK_THROWS_WITH_AS(eventually(has_record), doctest::Contains("CRC"),
                         joinery::stream::source_failure);
}

TEST_CASE("Kafka: a watched source warns once if its client verifies no checksums") {
    if (!extras_test::has_kafka()) return;
    extras_test::kafka_producer(broker().address()).make("unverified", {}, 2);
    for (const std::string verifies : {"false", "true"}) {
        const own_client client({{"enable.partition.eof", "true"}, {"check.crcs", verifies}});
        kafka_pushed_source source(client.get(), "unverified", broker().address());
        const auto port = joinery::extras::detail::make_source_port(source);
        REQUIRE(eventually([&] { return port->refresh() == 2; }));

        // A worker asks only about the partitions that it owns.
        const std::string warning = port->poll_warning(1).value_or("");
        CHECK((warning.find("check.crcs=true") != std::string::npos) == (verifies == "false"));
        CHECK_FALSE(port->poll_warning(1));
        CHECK_FALSE(port->poll_warning(0));
    }
}

} // namespace kafka_broker_test
