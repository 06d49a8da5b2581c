// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/source.hpp"
#include "../pushed_source.hpp"
#include "detail/kafka_handle.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Needs librdkafka, 2.0 or newer (Debian: librdkafka-dev), and the library rdkafka.

namespace joinery::extras {

/// One topic of a librdkafka consumer that you poll yourself. It assigns, pauses and lists the
/// partitions, so the client must not subscribe. Several topics may share a client. With the C++
/// API, pass the c_ptr() of the client and of each message.
///
/// Its partitions are never idle, and no merge waits for them: for those, use a kafka_source.
class kafka_pushed_source : public pushed_source {
public:
    /// Throws std::invalid_argument unless the client has auto.offset.reset=error, and
    /// stream::source_failure if no broker describes the topic within ten seconds.
    kafka_pushed_source(rd_kafka_t* client, const std::string& topic)
        : pushed_source(first_count(client, topic),
                        {.seek = [this](const partition_offsets& offsets) { seek(offsets); },
                         .pause = [this](std::uint32_t partition,
                                         bool is_paused) { pause(partition, is_paused); },
                         .partitions = [this] { return recount(); }}),
          client_(client),
          topic_(topic) {}
    kafka_pushed_source(const kafka_pushed_source&) = delete;
    kafka_pushed_source& operator=(const kafka_pushed_source&) = delete;

    /// Copies the message. Errors and other topics' messages are yours to handle: they return
    /// false.
    bool push(const rd_kafka_message_t* polled) {
        if (polled == nullptr || polled->err != RD_KAFKA_RESP_ERR_NO_ERROR ||
            rd_kafka_topic_name(polled->rkt) != topic_)
            return false;
        stream::message record{static_cast<std::uint64_t>(polled->offset),
                               detail::kafka_bytes(polled->payload, polled->len),
                               detail::kafka_bytes(polled->key, polled->key_len)};
        if (const std::int64_t time = rd_kafka_message_timestamp(polled, nullptr); time >= 0)
            record.timestamp = stream::timestamp(std::chrono::milliseconds(time));
        if (!read_headers(polled)) record.problem = "the headers of the message cannot be read";
        record.headers = headers_;
        pushed_source::push(static_cast<std::uint32_t>(polled->partition), record);
        return true;
    }

private:
    using clock = std::chrono::steady_clock;
    using partition_list =
        detail::kafka_owned<rd_kafka_topic_partition_list_t, rd_kafka_topic_partition_list_destroy>;
    /// The answer may wait behind a fetch.
    static constexpr std::chrono::seconds recount_period{30};

    /// 0 if there is no answer, or no such topic.
    static std::uint32_t count(rd_kafka_t* client, const std::string& topic, int timeout_ms) {
        const detail::kafka_topic handle(rd_kafka_topic_new(client, topic.c_str(), nullptr));
        const rd_kafka_metadata_t* answer = nullptr;
        if (!handle || rd_kafka_metadata(client, 0, handle.get(), &answer, timeout_ms) !=
                           RD_KAFKA_RESP_ERR_NO_ERROR)
            return 0;
        const detail::kafka_owned<const rd_kafka_metadata_t, rd_kafka_metadata_destroy> owned(
            answer);
        return answer->topic_cnt == 1 ? static_cast<std::uint32_t>(answer->topics[0].partition_cnt)
                                      : 0;
    }
    static std::uint32_t first_count(rd_kafka_t* client, const std::string& topic) {
        std::array<char, 16> reset{};
        std::size_t size = reset.size();
        rd_kafka_conf_get(rd_kafka_conf(client), "auto.offset.reset", reset.data(), &size);
        if (std::string_view(reset.data()) != "error")
            throw std::invalid_argument("kafka_pushed_source: set auto.offset.reset=error, or the "
                                        "client skips removed records without a word");
        if (const std::uint32_t found = count(client, topic, 10'000)) return found;
        throw stream::source_failure("cannot read the topic " + topic +
                                     ": it does not exist, or no broker answers");
    }
    std::uint32_t recount() {
        if (clock::now() < counted_ + recount_period) return 0;
        counted_ = clock::now();
        return count(client_, topic_, 1000);
    }

    partition_list list_of(const partition_offsets& offsets) const {
        partition_list made(rd_kafka_topic_partition_list_new(0));
        for (const auto& [partition, offset] : offsets)
            rd_kafka_topic_partition_list_add(made.get(), topic_.c_str(),
                                              static_cast<std::int32_t>(partition))
                ->offset = offset ? static_cast<std::int64_t>(*offset) : RD_KAFKA_OFFSET_BEGINNING;
        return made;
    }
    void seek(const partition_offsets& offsets) {
        rd_kafka_topic_partition_list_t* topics = nullptr;
        rd_kafka_subscription(client_, &topics);
        if (const partition_list subscribed(topics); subscribed && subscribed->cnt != 0)
            throw std::logic_error("kafka_pushed_source: the client must not subscribe");
        check(rd_kafka_incremental_unassign(client_, list_of(std::exchange(assigned_, {})).get()));
        check(rd_kafka_incremental_assign(client_, list_of(offsets).get()));
        assigned_ = offsets;
    }
    void pause(std::uint32_t partition, bool is_paused) {
        const partition_list one = list_of({{partition, {}}});
        (is_paused ? rd_kafka_pause_partitions : rd_kafka_resume_partitions)(client_, one.get());
    }
    void check(rd_kafka_error_t* result) const {
        if (const detail::kafka_error error{result})
            throw stream::source_failure("cannot assign the partitions of " + topic_ + ": " +
                                         rd_kafka_error_string(result));
    }
    bool read_headers(const rd_kafka_message_t* of) {
        headers_.clear();
        rd_kafka_headers_t* all = nullptr;
        const auto error = rd_kafka_message_headers(of, &all);
        if (error != RD_KAFKA_RESP_ERR_NO_ERROR) return error == RD_KAFKA_RESP_ERR__NOENT;
        const char* name = nullptr;
        const void* value = nullptr;
        std::size_t size = 0;
        while (rd_kafka_header_get_all(all, headers_.size(), &name, &value, &size) ==
               RD_KAFKA_RESP_ERR_NO_ERROR)
            headers_.push_back({name, detail::kafka_bytes(value, size)});
        return true;
    }

    rd_kafka_t* client_;
    std::string topic_;
    partition_offsets assigned_;
    clock::time_point counted_ = clock::now();
    std::vector<stream::header> headers_;
};

} // namespace joinery::extras
