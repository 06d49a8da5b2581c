// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/source.hpp"
#include "../../../stream/timestamp.hpp"
#include "kafka_handle.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

namespace joinery::extras::detail {

/// Errors that no retry fixes, and those after which the client would pass over messages.
inline bool kafka_is_final(rd_kafka_resp_err_t error) {
    constexpr std::array final{RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART,
                               RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION,
                               RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC,
                               RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION,
                               RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED,
                               RD_KAFKA_RESP_ERR_UNSUPPORTED_VERSION,
                               RD_KAFKA_RESP_ERR_UNSUPPORTED_COMPRESSION_TYPE,
                               RD_KAFKA_RESP_ERR_UNSUPPORTED_FOR_MESSAGE_FORMAT,
                               RD_KAFKA_RESP_ERR__NOT_IMPLEMENTED,
                               RD_KAFKA_RESP_ERR__BAD_MSG,
                               RD_KAFKA_RESP_ERR__BAD_COMPRESSION,
                               RD_KAFKA_RESP_ERR__FATAL};
    return std::ranges::find(final, error) != final.end();
}

/// Errors which say that an offset is not in the log.
inline bool kafka_is_out_of_range(rd_kafka_resp_err_t error) {
    constexpr int log_truncation = -139; // it has a name since 2.1
    return error == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET ||
           static_cast<int>(error) == log_truncation ||
           error == RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE ||
           error == RD_KAFKA_RESP_ERR__PARTITION_EOF;
}

/// A consumer of one topic. Any thread may use it.
///
/// Invariant  no text that leaves through describe() or fail() has the value of a secret setting.
class kafka_client {
public:
    static constexpr std::chrono::seconds max_silence{2};
    /// Deleting, creating and refilling a topic is assumed to take longer than this.
    static constexpr std::chrono::milliseconds max_pause{25};

    kafka_client(const std::string& brokers, std::string topic, const kafka_settings& given,
                 const kafka_configure& configure)
        : name_(std::move(topic)) {
        try {
            handle_ = std::make_unique<kafka_handle>(brokers, given, [&](rd_kafka_conf_t* made) {
                prepare(made, given);
                if (configure) configure(made);
            });
            probe_ = std::make_unique<kafka_handle>(
                brokers, kafka_joined(given, {{"isolation.level", "read_uncommitted"}}), configure);
            checker_ = std::make_unique<kafka_handle>(
                brokers, kafka_joined(given, checker_settings()), configure);
            topic_ = handle_->topic(name_);
            probe_topic_ = probe_->topic(name_);
            checker_topic_ = checker_->topic(name_);
        } catch (const std::invalid_argument& refused) {
            throw stream::source_failure(prefix() + refused.what());
        }
    }

    const std::string& name() const { return name_; }
    kafka_handle& handle() const { return *handle_; }
    rd_kafka_topic_t* topic() const { return topic_.get(); }

    /// A client that sees past open transactions, and whose questions do not wait behind a fetch.
    kafka_handle& probe() const { return *probe_; }
    rd_kafka_topic_t* probe_topic() const { return probe_topic_.get(); }
    /// The client of kafka_verifier.
    kafka_handle& checker() const { return *checker_; }
    rd_kafka_topic_t* checker_topic() const { return checker_topic_.get(); }

    /// Rises whenever the topic could have been replaced unseen. After a new connection, a
    /// failed fetch or a time without a fetch, it does so before the messages that follow arrive.
    std::uint64_t outages() const { return outages_; }
    void count_outage() { ++outages_; }
    /// Rises before the messages of an answer that took over `max_silence`. The cause may be a
    /// stalled link, but also a quota, a large fetch or fetch.wait.max.ms.
    std::uint64_t slow_answers() const { return slow_answers_; }
    /// Whether the last fetch took over `max_silence`.
    bool is_slow() const { return is_slow_; }
    /// Whether fetches name the topic by its id, so that none can read a recreated topic before the
    /// client has asked for metadata. That needs librdkafka 2.5.
    bool fetches_by_id() const { return fetches_by_id_; }
    /// An estimate of whether the client is parsing a fetch. It is done once it sends a request.
    /// With a full queue it sends none, so the answer's size also sets a deadline.
    bool is_parsing() const { return std::chrono::steady_clock::now() < parsing_end_.load(); }

    std::string describe(const std::string& why) const {
        return prefix() + handle_->without_secrets(why);
    }
    [[noreturn]] void fail(const std::string& why) const {
        throw stream::source_failure(describe(why));
    }

    /// As of the last fetch, and negative before the first. Does not wait.
    std::int64_t high_watermark(std::int32_t p) const {
        std::int64_t low = -1;
        std::int64_t high = -1;
        rd_kafka_get_watermark_offsets(handle_->get(), name_.c_str(), p, &low, &high);
        return high;
    }

    /// Before 2.2, a broker's thread that has found the queue full sleeps for up to a second,
    /// unless it gets a request to send. Does not wait.
    void resume_fetching(std::span<const std::int32_t> partitions) const {
        if (rd_kafka_version() < 0x02020000 && !partitions.empty())
            handle_->ask_offsets(name_, partitions, RD_KAFKA_OFFSET_END, {});
    }

    /// The offset of the first record of this time or a later one, or else the last stable offset.
    /// Retries until the timeout, and then throws a source_failure.
    std::uint64_t ask_offset_at(std::int32_t p, stream::timestamp time,
                                std::chrono::milliseconds timeout) const {
        const auto deadline = std::chrono::steady_clock::now() + timeout;
        const std::int64_t since_1970 = time.time_since_epoch().count();
        // The protocol gives negative timestamps other meanings.
        if (since_1970 < 0)
            return static_cast<std::uint64_t>(ask_offset(p, RD_KAFKA_OFFSET_BEGINNING, deadline));
        // Ask for the end first. Otherwise it could pass a record that came after the search.
        const std::int64_t end = ask_offset(p, RD_KAFKA_OFFSET_END, deadline);
        const std::int64_t found =
            time == stream::end_of_time ? end : ask_offset(p, since_1970, deadline);
        return static_cast<std::uint64_t>(found < 0 ? end : found);
    }

    /// The topic's id, folded. 0 if the broker or the client has none, or there is no answer.
    std::uint64_t ask_id([[maybe_unused]] std::int32_t broker,
                         [[maybe_unused]] std::chrono::milliseconds timeout) const {
#if RD_KAFKA_VERSION >= 0x02030000
        const auto request = [](rd_kafka_t* client, const char** names, std::size_t count,
                                rd_kafka_AdminOptions_t* options, rd_kafka_queue_t* answers) {
            const kafka_owned<rd_kafka_TopicCollection_t, rd_kafka_TopicCollection_destroy> asked(
                rd_kafka_TopicCollection_of_topic_names(names, count));
            rd_kafka_DescribeTopics(client, asked.get(), options, answers);
        };
        const kafka_event answer = probe_->administer(request, name_.c_str(), broker, timeout);
        if (rd_kafka_event_error(answer.get()) != RD_KAFKA_RESP_ERR_NO_ERROR) return 0;
        std::size_t size = 0;
        const auto** topics = rd_kafka_DescribeTopics_result_topics(
            rd_kafka_event_DescribeTopics_result(answer.get()), &size);
        if (size == 1 && rd_kafka_TopicDescription_error(topics[0]) == nullptr) {
            const rd_kafka_Uuid_t* id = rd_kafka_TopicDescription_topic_id(topics[0]);
            return static_cast<std::uint64_t>(rd_kafka_Uuid_most_significant_bits(id) ^
                                              rd_kafka_Uuid_least_significant_bits(id));
        }
#endif
        return 0;
    }

private:
    // Keys of Kafka's requests.
    static constexpr std::int16_t fetch = 1;
    static constexpr std::int16_t metadata = 3;
    static constexpr std::int16_t api_versions = 18; ///< the first request of each connection

    // For is_parsing(): the time for a byte of small messages, and the most bytes that count.
    static constexpr std::chrono::nanoseconds parsing_time_per_byte{10};
    static constexpr std::size_t max_parsed_bytes = 1'000'000;

    std::string prefix() const { return "cannot read the topic " + name_ + ": "; }

    // The fetching client asks, since its isolation level stops at an open transaction.
    std::int64_t ask_offset(std::int32_t p, std::int64_t which,
                            std::chrono::steady_clock::time_point deadline) const {
        constexpr std::chrono::milliseconds retry_delay{50};
        for (;;) {
            const auto left = std::chrono::ceil<std::chrono::milliseconds>(
                deadline - std::chrono::steady_clock::now());
            const auto answer =
                handle_->ask_offsets(name_, {&p, 1}, which, (std::max)(left, retry_delay));
            if (answer.error == RD_KAFKA_RESP_ERR_NO_ERROR) return answer.of.front();
            if (std::chrono::steady_clock::now() + retry_delay >= deadline)
                fail("partition " + std::to_string(p) +
                     ": cannot look up an offset: " + rd_kafka_err2str(answer.error));
            std::this_thread::sleep_for(retry_delay);
        }
    }

    // The checker hardly reads ahead, sees aborted records, and finds new leaders and partitions by
    // itself. Bytes limit its queues, since the client counts its own entries there as messages.
    static kafka_settings checker_settings() {
        return {{"isolation.level", "read_uncommitted"},
                {"queued.max.messages.kbytes", "1"},
                {"queued.min.messages", "1000"},
                {"max.partition.fetch.bytes", "65536"},
                {"fetch.min.bytes", "1"},
                {"fetch.wait.max.ms", "10"},
                {"topic.metadata.refresh.interval.ms", "1000"},
                {"metadata.max.age.ms", "900000"}};
    }

    // The queue is short, since kafka_fetcher reads ahead.
    void prepare(rd_kafka_conf_t* made, const kafka_settings& given) {
        kafka_settings defaults{{"queued.min.messages", "60000"},
                                {"queued.max.messages.kbytes", "8192"},
                                {"fetch.max.bytes", "1000000"},
                                {"fetch.wait.max.ms", "100"}};
        // Only a request for metadata shows that a fetch has failed. Newer clients send it at once.
        if (rd_kafka_version() < 0x02030000)
            defaults.emplace_back("topic.metadata.refresh.fast.interval.ms", "10");
        for (const auto& [key, value] : given) // the client refuses a smaller one
            if (key == "message.max.bytes") defaults.emplace_back("fetch.max.bytes", value);
        for (const auto& [key, value] : defaults)
            rd_kafka_conf_set(made, key.c_str(), value.c_str(), nullptr, 0);
        rd_kafka_conf_interceptor_add_on_new(made, "joinery", on_new, this);
    }
    static rd_kafka_resp_err_t on_new(rd_kafka_t* client, const rd_kafka_conf_t*, void* self, char*,
                                      std::size_t) {
        rd_kafka_interceptor_add_on_request_sent(client, "joinery", on_request, self);
        return rd_kafka_interceptor_add_on_response_received(client, "joinery", on_answer, self);
    }
    // When this thread's broker last answered a fetch. The client has a thread for each broker.
    static std::optional<std::chrono::steady_clock::time_point>& last_fetch_answer() {
        thread_local std::optional<std::chrono::steady_clock::time_point> time;
        return time;
    }
    // The deletion of a topic fails a fetch that waits at the broker. The client retries it without
    // a word, but asks for metadata. While no fetch waits there, a deletion leaves no trace.
    static rd_kafka_resp_err_t on_request(rd_kafka_t*, int, const char*, std::int32_t,
                                          std::int16_t request, std::int16_t version, std::int32_t,
                                          std::size_t, void* self) {
        constexpr std::int16_t first_version_with_id = 13;
        auto& client = *static_cast<kafka_client*>(self);
        client.parsing_end_ = std::chrono::steady_clock::time_point();
        if (request == metadata) client.count_outage();
        if (request != fetch) return RD_KAFKA_RESP_ERR_NO_ERROR;
        client.fetches_by_id_ = version >= first_version_with_id;
        const auto answered = last_fetch_answer();
        if (!client.fetches_by_id_ && answered &&
            std::chrono::steady_clock::now() - *answered > max_pause)
            client.count_outage();
        return RD_KAFKA_RESP_ERR_NO_ERROR;
    }
    static rd_kafka_resp_err_t on_answer(rd_kafka_t*, int, const char*, std::int32_t,
                                         std::int16_t request, std::int16_t, std::int32_t,
                                         std::size_t size, std::int64_t microseconds,
                                         rd_kafka_resp_err_t, void* self) {
        if (size == 0) return RD_KAFKA_RESP_ERR_NO_ERROR;
        auto& client = *static_cast<kafka_client*>(self);
        const bool is_slow = std::chrono::microseconds(microseconds) > max_silence;
        if (is_slow) ++client.slow_answers_;
        if (request == api_versions || request == metadata) client.count_outage();
        if (request == fetch) {
            const auto now = std::chrono::steady_clock::now();
            const auto bytes = static_cast<std::int64_t>((std::min)(size, max_parsed_bytes));
            last_fetch_answer() = now;
            client.parsing_end_ = now + bytes * parsing_time_per_byte;
            client.is_slow_ = is_slow;
        }
        return RD_KAFKA_RESP_ERR_NO_ERROR;
    }

    std::string name_;
    std::atomic<std::uint64_t> outages_ = 0;
    std::atomic<std::uint64_t> slow_answers_ = 0;
    std::atomic<bool> is_slow_ = false;
    std::atomic<bool> fetches_by_id_ = false;
    std::atomic<std::chrono::steady_clock::time_point> parsing_end_{};
    std::unique_ptr<kafka_handle> handle_;
    std::unique_ptr<kafka_handle> probe_;
    std::unique_ptr<kafka_handle> checker_;
    kafka_topic topic_;
    kafka_topic probe_topic_;
    kafka_topic checker_topic_;
};

} // namespace joinery::extras::detail
