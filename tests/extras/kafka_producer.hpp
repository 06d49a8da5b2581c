// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <map>
#include <string>
#include <thread>

namespace extras_test {

// Makes topics on a real broker, and fills and trims them: partition 0, unless one is named.
class kafka_producer {
public:
    using settings = std::map<std::string, std::string>;

    explicit kafka_producer(const std::string& broker, settings more = {}) {
        more.insert({{"bootstrap.servers", broker},
                     {"log_level", "0"},
                     {"linger.ms", "0"},
                     {"reconnect.backoff.max.ms", "200"}});
        rd_kafka_conf_t* made = rd_kafka_conf_new();
        for (const auto& [key, value] : more)
            REQUIRE(rd_kafka_conf_set(made, key.c_str(), value.c_str(), nullptr, 0) ==
                    RD_KAFKA_CONF_OK);
        client_ = rd_kafka_new(RD_KAFKA_PRODUCER, made, nullptr, 0);
        REQUIRE(client_ != nullptr);
        answers_ = rd_kafka_queue_new(client_);
    }
    kafka_producer(const kafka_producer&) = delete;
    kafka_producer& operator=(const kafka_producer&) = delete;
    ~kafka_producer() {
        rd_kafka_queue_destroy(answers_);
        rd_kafka_destroy(client_);
    }

    void make(const std::string& topic, const settings& with = {}, int partitions = 1) {
        auto* wanted = rd_kafka_NewTopic_new(topic.c_str(), partitions, 1, nullptr, 0);
        for (const auto& [key, value] : with)
            rd_kafka_NewTopic_set_config(wanted, key.c_str(), value.c_str());
        rd_kafka_CreateTopics(client_, &wanted, 1, nullptr, answers_);
        rd_kafka_NewTopic_destroy(wanted);
        await();
        for (int i = 0; i < 600 && start_of(topic) < 0; ++i)
            std::this_thread::sleep_for(std::chrono::milliseconds(50));
        REQUIRE(start_of(topic) == 0);
    }
    void grow(const std::string& topic, std::size_t partitions) {
        auto* wanted = rd_kafka_NewPartitions_new(topic.c_str(), partitions, nullptr, 0);
        rd_kafka_CreatePartitions(client_, &wanted, 1, nullptr, answers_);
        rd_kafka_NewPartitions_destroy(wanted);
        await();
    }
    // Moves the start of the log, as retention does.
    void remove_before(const std::string& topic, std::uint64_t end) {
        auto* which = rd_kafka_topic_partition_list_new(1);
        rd_kafka_topic_partition_list_add(which, topic.c_str(), 0)->offset =
            static_cast<std::int64_t>(end);
        rd_kafka_DeleteRecords_t* wanted = rd_kafka_DeleteRecords_new(which);
        rd_kafka_DeleteRecords(client_, &wanted, 1, nullptr, answers_);
        rd_kafka_DeleteRecords_destroy(wanted);
        rd_kafka_topic_partition_list_destroy(which);
        await();
        REQUIRE(start_of(topic) == static_cast<std::int64_t>(end));
    }

    // Each in a batch of its own.
    void publish(const std::string& topic, int count, const std::string& key = "key") {
        rd_kafka_topic_t* to = rd_kafka_topic_new(client_, topic.c_str(), nullptr);
        for (std::string text(1000, 'x'); count > 0; --count) {
            REQUIRE(rd_kafka_produce(to, 0, RD_KAFKA_MSG_F_COPY, text.data(), text.size(),
                                     key.data(), key.size(), nullptr) == 0);
            REQUIRE(rd_kafka_flush(client_, timeout) == RD_KAFKA_RESP_ERR_NO_ERROR);
        }
        rd_kafka_topic_destroy(to);
    }

    // Does not wait for the broker; flush() and commit() do. A header has its name as its value.
    void send(const std::string& topic, std::int32_t p, std::string value, std::string key = {},
              std::int64_t time = 0, const char* header = nullptr) {
        std::array<rd_kafka_vu_t, 7> parts{};
        std::size_t count = 0;
        const auto add = [&](rd_kafka_vtype_t type) -> auto& {
            parts.at(count).vtype = type;
            return parts.at(count++).u;
        };
        add(RD_KAFKA_VTYPE_TOPIC).cstr = topic.c_str();
        add(RD_KAFKA_VTYPE_PARTITION).i32 = p;
        add(RD_KAFKA_VTYPE_MSGFLAGS).i = RD_KAFKA_MSG_F_COPY | RD_KAFKA_MSG_F_BLOCK;
        add(RD_KAFKA_VTYPE_VALUE).mem = {value.data(), value.size()};
        add(RD_KAFKA_VTYPE_TIMESTAMP).i64 = time;
        if (!key.empty()) add(RD_KAFKA_VTYPE_KEY).mem = {key.data(), key.size()};
        if (header != nullptr) add(RD_KAFKA_VTYPE_HEADER).header = {header, header, -1};
        REQUIRE(rd_kafka_produceva(client_, parts.data(), count) == nullptr);
    }
    void flush() { REQUIRE(rd_kafka_flush(client_, timeout) == RD_KAFKA_RESP_ERR_NO_ERROR); }

    // These need the setting transactional.id.
    void begin() {
        if (!has_begun_) REQUIRE(rd_kafka_init_transactions(client_, timeout) == nullptr);
        has_begun_ = true;
        REQUIRE(rd_kafka_begin_transaction(client_) == nullptr);
    }
    void commit() { REQUIRE(rd_kafka_commit_transaction(client_, timeout) == nullptr); }
    void abort() { REQUIRE(rd_kafka_abort_transaction(client_, timeout) == nullptr); }

    // Waits until the broker has started.
    bool is_answered() const {
        for (int i = 0; i < 4; ++i)
            if (rd_kafka_controllerid(client_, timeout) >= 0) return true;
        return false;
    }

private:
    static constexpr int timeout = 30'000;

    std::int64_t start_of(const std::string& topic) const {
        std::int64_t low = -1;
        std::int64_t high = -1;
        const auto error =
            rd_kafka_query_watermark_offsets(client_, topic.c_str(), 0, &low, &high, 2000);
        return error == RD_KAFKA_RESP_ERR_NO_ERROR ? low : -1;
    }
    void await() {
        rd_kafka_event_t* answer = rd_kafka_queue_poll(answers_, -1);
        const std::string error = rd_kafka_event_error(answer) == RD_KAFKA_RESP_ERR_NO_ERROR
                                      ? ""
                                      : rd_kafka_event_error_string(answer);
        rd_kafka_event_destroy(answer);
        REQUIRE(error == "");
    }

    rd_kafka_t* client_ = nullptr;
    rd_kafka_queue_t* answers_ = nullptr;
    bool has_begun_ = false;
};

} // namespace extras_test
