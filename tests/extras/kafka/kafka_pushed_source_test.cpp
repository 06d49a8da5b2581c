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
#include <optional>
#include <stdexcept>
#include <string>
#include <type_traits>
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
                         {"enable.partition.eof", "true"},
                         {"check.crcs", "true"},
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

private:
    rd_kafka_t* client_ = nullptr;
};

/// A source as a consumer reads it. It begins with partition 0.
struct pushed_topic {
    explicit pushed_topic(const std::string& topic, const std::string& address = broker().address())
        : client({}, address),
          source(client.get(), topic, address, {.patience = 60s, .read_ahead = 0}),
          port(joinery::extras::detail::make_source_port(source)) {
        REQUIRE(eventually([&] { return port->refresh() == source.partitions(); }));
        restore({{0, 0}});
    }

    void restore(const std::map<std::uint32_t, std::uint64_t>& offsets) const {
        std::map<std::uint32_t, joinery::extras::detail::read_position> positions;
        for (const auto& [partition, offset] : offsets)
            positions[partition] = {.offset = offset, .last = offset}; // no record to compare
        port->assign(positions);
        for (const auto& [partition, position] : positions) {
            port->seek(partition, position, {});
            REQUIRE_FALSE(port->poll(partition));
        }
    }
    joinery::extras::detail::kafka_message poll_client() const {
        joinery::extras::detail::kafka_message polled;
        REQUIRE(eventually([&] {
            polled.reset(rd_kafka_consumer_poll(client.get(), 100));
            return polled != nullptr;
        }));
        return polled;
    }
    joinery::stream::message next(std::uint32_t partition = 0) {
        std::optional<joinery::stream::message> found;
        REQUIRE(eventually([&] {
            found = port->poll(partition);
            if (!found) client.push_one(source);
            return found.has_value();
        }));
        return found.value_or(joinery::stream::message{});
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

    pushed_topic topic("pushed");
    CHECK(topic.source.partitions() == 2);
    topic.restore({{0, 1}});
    const joinery::stream::message first = topic.next(0);
    CHECK(spelled(first) == "key=b0 trace:trace");
    CHECK(first.offset == 1);
    CHECK(first.timestamp == joinery::stream::timestamp(5s));

    topic.restore({{0, 0}, {1, 2}}); // it goes back, and adds a partition
    CHECK(topic.next(0).bytes == "a0");
    CHECK(topic.next(1).bytes == "c1");
    topic.restore({{1, 0}});
    for (const char* value : {"a1", "b1", "c1"}) CHECK(topic.next(1).bytes == value);
    CHECK_FALSE(topic.port->poll_warning(1));
    // The digests in the stored positions of pushed sources cover only a record's value.
    CHECK_FALSE(topic.port->has_stable_metadata());
}

TEST_CASE("Kafka: a client of one's own is refused with a setting that would lose or damage "
          "records") {
    // Only the source's own clients can notice a recreated topic.
    CHECK_FALSE(std::is_constructible_v<kafka_pushed_source, rd_kafka_t*, std::string>);

    if (!extras_test::has_kafka()) return;
    extras_test::kafka_producer(broker().address()).make("unsafe");
    const client_settings defaults{{"auto.offset.reset", "latest"},
                                   {"enable.partition.eof", "false"},
                                   {"check.crcs", "false"},
                                   {"enable.auto.commit", "true"}};
    for (const auto& setting : defaults) {
        const own_client client(client_settings{setting});
        CHECK_THROWS_WITH_AS(kafka_pushed_source(client.get(), "unsafe", broker().address()),
                             doctest::Contains(setting.first.c_str()), std::invalid_argument);
    }
}

TEST_CASE("Kafka: a client of one's own must not subscribe, or lack its topic") {
    if (!extras_test::has_kafka()) return;
    CHECK_THROWS_AS(pushed_topic("absent"), joinery::stream::source_failure);

    extras_test::kafka_producer(broker().address()).make("refusals");
    const pushed_topic topic("refusals");
    topic.restore({});
    rd_kafka_topic_partition_list_t* topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(topics, "refusals", RD_KAFKA_PARTITION_UA);
    CHECK(rd_kafka_subscribe(topic.client.get(), topics) == RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_topic_partition_list_destroy(topics);
    topic.port->seek(0, {}, {});
    CHECK_THROWS_WITH(topic.port->poll(0), doctest::Contains("must not subscribe"));
}

TEST_CASE("Kafka: a pushed record tells a null key or value from an empty one") {
    if (!extras_test::has_kafka()) return;
    extras_test::kafka_producer producer(broker().address());
    producer.make("pushed-nulls");
    producer.send_nullable("pushed-nulls", nullptr, "");
    producer.send_nullable("pushed-nulls", "", nullptr);
    producer.flush();

    pushed_topic topic("pushed-nulls");
    for (const bool is_tombstone : {false, true}) {
        const joinery::stream::message record = topic.next();
        CHECK(record.has_null_key == !is_tombstone);
        CHECK(record.has_null_value == is_tombstone);
    }
}

TEST_CASE("Kafka: a pushed source passes a skipped record, but none that is only polled") {
    if (!extras_test::has_kafka()) return;
    extras_test::kafka_producer producer(broker().address());
    producer.make("skipped");
    producer.publish("skipped", 2);

    pushed_topic topic("skipped");
    const auto first = topic.poll_client(), second = topic.poll_client();
    const auto end = topic.poll_client();
    CHECK(topic.source.skip(first.get()));
    REQUIRE(eventually([&] {
        CHECK_FALSE(topic.port->poll(0));
        return topic.port->polled_until(0) && topic.port->end_offset(0) == 2U;
    }));
    CHECK(topic.port->polled_until(0) == 1U);
    CHECK(topic.port->is_awaited(0, 1));

    CHECK(topic.source.push(second.get()));
    CHECK(topic.source.push(end.get()));
    CHECK(topic.next().offset == 1);
    CHECK(eventually([&] { return !topic.port->poll(0) && topic.port->caught_up(0); }));
}

TEST_CASE("Kafka: a full batch stops a client of one's own, whose poll then holds up no record") {
    if (!extras_test::has_kafka()) return;
    constexpr std::uint64_t records = 200;
    extras_test::kafka_producer producer(broker().address());
    producer.make("batches");
    for (std::uint64_t i = 0; i < records; ++i)
        producer.send("batches", 0, std::string(10'000, 'x'));
    producer.flush();

    pushed_topic topic("batches");
    REQUIRE(eventually([&] { return topic.client.push_one(topic.source); }));
    std::uint64_t pushed = 1;
    while (topic.client.push_one(topic.source)) ++pushed;
    CHECK(pushed < records / 2);
    for (std::uint64_t offset = 0; offset < records; ++offset)
        REQUIRE(topic.next().offset == offset);

    producer.publish("batches", 2);
    for (joinery::extras::detail::kafka_message polled;
         !polled || polled->offset < static_cast<std::int64_t>(records + 2);) {
        polled = topic.poll_client();
        topic.source.push(polled.get());
    }
    REQUIRE(topic.next().offset == records);
    const auto began = std::chrono::steady_clock::now();
    CHECK(rd_kafka_consumer_poll(topic.client.get(), 20'000) == nullptr);
    CHECK(std::chrono::steady_clock::now() - began < 10s);
}

TEST_CASE("the own client of librdkafka 2.8" * doctest::skip()) {
    REQUIRE(std::string(rd_kafka_version_str()).starts_with("2.8."));
    const std::string address = extras_test::read_file("address");
    extras_test::kafka_producer producer(address);
    producer.make("steady");
    pushed_topic topic("steady", address);

    std::vector<std::chrono::steady_clock::duration> delays;
    for (std::uint64_t offset = 0; offset < 15; ++offset) {
        producer.send("steady", 0, std::string(10'000, 'x'));
        producer.flush();
        const auto sent = std::chrono::steady_clock::now();
        REQUIRE(topic.next().offset == offset);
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

    auto reader = run_case("the own client of librdkafka 2.8", folder.path(), broker().address(),
                           {"LD_LIBRARY_PATH=" + folder.path().string()});
    CHECK_MESSAGE(reader.wait() == 0, reader.output());
}

TEST_CASE("Kafka: a pushed source stops at a damaged record") {
    if (!extras_test::has_kafka()) return;
    extras_test::kafka_producer producer(broker().address());
    producer.make("pushed-damage");
    producer.send("pushed-damage", 0, "pays 100");
    producer.flush();
    flip_bit("pushed-damage");

    pushed_topic topic("pushed-damage");
    const auto has_record = [&] {
        topic.client.push_one(topic.source);
        return topic.port->poll(0).has_value();
    };
    CHECK_THROWS_WITH_AS(eventually(has_record), doctest::Contains("CRC"),
                         joinery::stream::source_failure);
}

} // namespace kafka_broker_test
