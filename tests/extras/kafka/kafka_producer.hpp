// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <librdkafka/rdkafka.h>
#include <map>
#include <string>
#include <thread>
#include <vector>

namespace extras_test {

// Makes topics on a real broker, and fills and trims them: partition 0, unless one is named.
// Any one request may fail on a busy machine, so each is repeated until its effect shows.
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

    // `replicas` are the brokers of each partition, the leader first.
    void make(const std::string& topic, const settings& with = {}, int partitions = 1,
              std::vector<std::int32_t> replicas = {1}) {
        auto* wanted = rd_kafka_NewTopic_new(topic.c_str(), partitions, -1, nullptr, 0);
        for (std::int32_t p = 0; p < partitions; ++p)
            rd_kafka_NewTopic_set_replica_assignment(wanted, p, replicas.data(), replicas.size(),
                                                     nullptr, 0);
        for (const auto& [key, value] : with)
            rd_kafka_NewTopic_set_config(wanted, key.c_str(), value.c_str());
        administer(rd_kafka_CreateTopics, wanted, [&] { return is_writable(topic, partitions); });
        rd_kafka_NewTopic_destroy(wanted);
    }
    void grow(const std::string& topic, std::size_t partitions) {
        auto* wanted = rd_kafka_NewPartitions_new(topic.c_str(), partitions, nullptr, 0);
        administer(rd_kafka_CreatePartitions, wanted,
                   [&] { return is_writable(topic, static_cast<std::int32_t>(partitions)); });
        rd_kafka_NewPartitions_destroy(wanted);
    }
    void remove(const std::string& topic) {
        auto* wanted = rd_kafka_DeleteTopic_new(topic.c_str());
        administer(rd_kafka_DeleteTopics, wanted, [&] { return state_of(topic).is_gone; });
        rd_kafka_DeleteTopic_destroy(wanted);
    }
    // Moves the start of the log, as retention does.
    void remove_before(const std::string& topic, std::uint64_t end) {
        const auto start = static_cast<std::int64_t>(end);
        auto* which = rd_kafka_topic_partition_list_new(1);
        rd_kafka_topic_partition_list_add(which, topic.c_str(), 0)->offset = start;
        rd_kafka_DeleteRecords_t* wanted = rd_kafka_DeleteRecords_new(which);
        administer(rd_kafka_DeleteRecords, wanted, [&] { return start_of(topic, 0) == start; });
        rd_kafka_DeleteRecords_destroy(wanted);
        rd_kafka_topic_partition_list_destroy(which);
    }

    struct state {
        bool is_gone = false;
        std::int32_t leader = -1;
        int in_sync = 0;
        bool is_all_in_sync = false; ///< every replica of every topic
        bool is_leaderless = false;  ///< as the broker has said
    };
    // Of the first partition, by one request. The defaults if that fails.
    state state_of(const std::string& topic) const {
        const rd_kafka_metadata_t* said = nullptr;
        if (rd_kafka_metadata(client_, 1, nullptr, &said, 2000) != RD_KAFKA_RESP_ERR_NO_ERROR)
            return {};
        state found{.is_gone = true};
        for (int i = 0; i < said->topic_cnt; ++i)
            if (const auto& each = said->topics[i]; each.topic == topic && each.partition_cnt > 0)
                found = {false, each.partitions[0].leader, each.partitions[0].isr_cnt};
        found.is_leaderless = !found.is_gone && found.leader < 0;
        found.is_all_in_sync = true;
        for (int i = 0; i < said->topic_cnt; ++i)
            for (int p = 0; p < said->topics[i].partition_cnt; ++p)
                if (const auto& each = said->topics[i].partitions[p];
                    each.isr_cnt < each.replica_cnt)
                    found.is_all_in_sync = false;
        rd_kafka_metadata_destroy(said);
        return found;
    }

    // Each in a batch of its own.
    void publish(const std::string& topic, int count, const std::string& key = "key") {
        rd_kafka_topic_t* to = rd_kafka_topic_new(client_, topic.c_str(), nullptr);
        for (std::string text(1000, 'x'); count > 0; --count) {
            REQUIRE(rd_kafka_produce(to, 0, RD_KAFKA_MSG_F_COPY, text.data(), text.size(),
                                     key.data(), key.size(), nullptr) == 0);
            flush();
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
        REQUIRE(text_of(rd_kafka_produceva(client_, parts.data(), count)) == "");
    }
    // A null pointer stands for a null key or value.
    void send_nullable(const std::string& topic, const char* key, const char* value) {
        std::string payload(value == nullptr ? "" : value);
        rd_kafka_topic_t* to = rd_kafka_topic_new(client_, topic.c_str(), nullptr);
        REQUIRE(rd_kafka_produce(to, 0, RD_KAFKA_MSG_F_COPY,
                                 value == nullptr ? nullptr : payload.data(), payload.size(), key,
                                 key == nullptr ? 0 : std::strlen(key), nullptr) == 0);
        rd_kafka_topic_destroy(to);
    }
    void flush() { REQUIRE(rd_kafka_flush(client_, timeout) == RD_KAFKA_RESP_ERR_NO_ERROR); }
    bool is_flushed() { return rd_kafka_flush(client_, 0) == RD_KAFKA_RESP_ERR_NO_ERROR; }

    // These need the setting transactional.id.
    void begin() {
        if (!has_begun_) transact(rd_kafka_init_transactions);
        has_begun_ = true;
        REQUIRE(text_of(rd_kafka_begin_transaction(client_)) == "");
    }
    void commit() { transact(rd_kafka_commit_transaction); }
    void abort() { transact(rd_kafka_abort_transaction); }

    // Waits until the broker has started.
    bool is_answered() const {
        return retry([&] { return rd_kafka_controllerid(client_, 5000) >= 0; });
    }

private:
    static constexpr int timeout = 180'000;

    // Destroys the error. Empty if there is none.
    static std::string text_of(rd_kafka_error_t* error) {
        if (error == nullptr) return {};
        std::string text = rd_kafka_error_string(error);
        rd_kafka_error_destroy(error);
        return text;
    }
    template <class Attempt>
    static bool retry(Attempt succeeds) {
        const auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds(timeout);
        while (!succeeds()) {
            if (std::chrono::steady_clock::now() > until) return false;
            std::this_thread::sleep_for(std::chrono::milliseconds(50));
        }
        return true;
    }
    template <class Request, class Item, class Effect>
    void administer(Request request, Item* item, Effect shows) {
        std::string last_answer;
        const bool is_done = retry([&] {
            request(client_, &item, 1, nullptr, answers_);
            rd_kafka_event_t* answer = rd_kafka_queue_poll(answers_, -1);
            last_answer = rd_kafka_event_name(answer);
            last_answer += std::string(": ") + rd_kafka_err2str(rd_kafka_event_error(answer));
            rd_kafka_event_destroy(answer);
            return shows();
        });
        REQUIRE_MESSAGE(is_done, last_answer);
    }
    void transact(rd_kafka_error_t* (*step)(rd_kafka_t*, int)) {
        std::string failure;
        retry([&] {
            rd_kafka_error_t* error = step(client_, timeout / 4);
            const bool is_final = error == nullptr || rd_kafka_error_is_retriable(error) == 0;
            failure = text_of(error);
            return is_final;
        });
        REQUIRE(failure == "");
    }

    // A broker opens new partitions in no particular order. One that is not open yet refuses a
    // write, whose retry then lands behind later ones, or is lost with idempotence (KAFKA-15591).
    bool is_writable(const std::string& topic, std::int32_t partitions) const {
        for (std::int32_t p = 0; p < partitions; ++p)
            if (start_of(topic, p) < 0) return false;
        return true;
    }

    // Negative if the leader does not say.
    std::int64_t start_of(const std::string& topic, std::int32_t p) const {
        if (state_of(topic).leader < 0) return -1; // also renews what the client has cached
        auto* asked = rd_kafka_topic_partition_list_new(1);
        rd_kafka_topic_partition_list_add(asked, topic.c_str(), p)->offset =
            RD_KAFKA_OFFSET_BEGINNING;
        rd_kafka_offsets_for_times(client_, asked, 2000);
        const std::int64_t found = asked->elems[0].offset;
        rd_kafka_topic_partition_list_destroy(asked);
        return found;
    }

    rd_kafka_t* client_ = nullptr;
    rd_kafka_queue_t* answers_ = nullptr;
    bool has_begun_ = false;
};

} // namespace extras_test
