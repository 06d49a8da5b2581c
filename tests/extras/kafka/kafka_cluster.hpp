// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>
#include <string>
#include <vector>

namespace extras_test {

// The brokers that librdkafka brings for tests: threads of this process, with ports on loopback. It
// is also their producer.
class kafka_cluster {
public:
    explicit kafka_cluster(int count = 1) {
        rd_kafka_conf_t* settings = rd_kafka_conf_new();
        set(settings, "test.mock.num.brokers", std::to_string(count).c_str());
        set(settings, "log_level", "0");
        client_ = rd_kafka_new(RD_KAFKA_PRODUCER, settings, nullptr, 0);
        REQUIRE(client_ != nullptr);
        brokers_ = rd_kafka_handle_mock_cluster(client_);
        REQUIRE(brokers_ != nullptr);
    }
    kafka_cluster(const kafka_cluster&) = delete;
    kafka_cluster& operator=(const kafka_cluster&) = delete;
    ~kafka_cluster() { rd_kafka_destroy(client_); }

    std::string brokers() const { return rd_kafka_mock_cluster_bootstraps(brokers_); }
    void make(const std::string& topic, int partitions) {
        REQUIRE(rd_kafka_mock_topic_create(brokers_, topic.c_str(), partitions, 1) ==
                RD_KAFKA_RESP_ERR_NO_ERROR);
    }
    // These brokers make any topic that they are asked for, unless told not to.
    void hide(const std::string& topic) {
        rd_kafka_mock_topic_set_error(brokers_, topic.c_str(),
                                      RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART);
    }
    void publish(const std::string& topic, std::int32_t partition, const std::string& text) {
        rd_kafka_topic_t* to = rd_kafka_topic_new(client_, topic.c_str(), nullptr);
        const int failed =
            rd_kafka_produce(to, partition, RD_KAFKA_MSG_F_COPY, const_cast<char*>(text.data()),
                             text.size(), nullptr, 0, nullptr);
        rd_kafka_topic_destroy(to);
        REQUIRE(failed == 0);
    }
    void flush() { REQUIRE(rd_kafka_flush(client_, 120'000) == RD_KAFKA_RESP_ERR_NO_ERROR); }
    // The next `count` fetches fail.
    void fail_fetches(rd_kafka_resp_err_t error, std::size_t count) { fail(1, error, count); }
    void fail_list_offsets(rd_kafka_resp_err_t error, std::size_t count) { fail(2, error, count); }
    void lead(const std::string& topic, std::int32_t partition, std::int32_t broker) {
        REQUIRE(rd_kafka_mock_partition_set_leader(brokers_, topic.c_str(), partition, broker) ==
                RD_KAFKA_RESP_ERR_NO_ERROR);
    }
    void stop(bool down) {
        const auto change = down ? rd_kafka_mock_broker_set_down : rd_kafka_mock_broker_set_up;
        REQUIRE(change(brokers_, 1) == RD_KAFKA_RESP_ERR_NO_ERROR);
    }

private:
    void fail(std::int16_t request, rd_kafka_resp_err_t error, std::size_t count) {
        const std::vector errors(count, error);
        rd_kafka_mock_clear_request_errors(brokers_, request);
        rd_kafka_mock_push_request_errors_array(brokers_, request, count, errors.data());
    }
    static void set(rd_kafka_conf_t* settings, const char* key, const char* value) {
        REQUIRE(rd_kafka_conf_set(settings, key, value, nullptr, 0) == RD_KAFKA_CONF_OK);
    }

    rd_kafka_t* client_ = nullptr;
    rd_kafka_mock_cluster_t* brokers_ = nullptr;
};

} // namespace extras_test
