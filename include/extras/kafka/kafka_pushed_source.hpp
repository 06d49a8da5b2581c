// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/source.hpp"
#include "../pushed_source.hpp"
#include "detail/kafka_handle.hpp"
#include "detail/kafka_pushed_topic.hpp"
#include "detail/kafka_user_client.hpp"
#include "kafka_source.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <memory>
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
/// Given the brokers, it has the guarantees of a kafka_source. Without them it notices no recreated
/// topic, hands errors back, and passes no markers or skipped records; its partitions are then
/// never idle, and no merge waits for them. A job may change between the two.
class kafka_pushed_source : public pushed_source {
public:
    /// Throws std::invalid_argument unless the client has auto.offset.reset=error, and
    /// stream::source_failure if no broker describes the topic within ten seconds.
    kafka_pushed_source(rd_kafka_t* client, const std::string& topic)
        : pushed_source(first_count({client, topic}),
                        {.seek = [this](const partition_offsets& offsets) { seek(offsets); },
                         .pause = [this](std::uint32_t partition,
                                         bool is_paused) { client_.pause(partition, is_paused); },
                         .partitions = [this] { return recount(); }}),
          client_(client, topic) {}
    /// Also watches the topic with clients of its own, which need the login in `options`. Your
    /// client must have enable.partition.eof=true. Without check.crcs=true it passes damaged
    /// records on, and the source warns. Give each message that it returns, errors too, unchanged
    /// to push() or skip() before the next step. Its poll returns early while records wait for a
    /// step.
    ///
    /// Cost  records wait in batches, 50 ms apart unless they are large, and the record before each
    ///       batch is fetched again. `read_ahead` bounds them, with 1 MiB a partition at least.
    kafka_pushed_source(rd_kafka_t* client, const std::string& topic, const std::string& brokers,
                        const kafka_source_options& options = {})
        : kafka_pushed_source(client, topic) {
        if (!client_.has_setting("enable.partition.eof", "true"))
            throw std::invalid_argument("kafka_pushed_source: set enable.partition.eof=true, or "
                                        "nothing tells that the client has passed a marker");
        watched_ =
            std::make_unique<detail::kafka_pushed_topic>(client_, partitions(), brokers, options);
        detail::pushed_access::port_factory(*this) = [this] {
            return std::make_unique<detail::kafka_pushed_port>(*watched_);
        };
    }
    kafka_pushed_source(const kafka_pushed_source&) = delete;
    kafka_pushed_source& operator=(const kafka_pushed_source&) = delete;

    /// Copies the message. Other topics' messages and errors are yours to handle: they return
    /// false. With the brokers, it takes the errors of its partitions too.
    bool push(const rd_kafka_message_t* polled) {
        if (!is_accepted(polled)) return false;
        if (watched_)
            watched_->push(*polled, false);
        else
            push_record(polled);
        return true;
    }
    /// The same, but no handler gets the record.
    bool skip(const rd_kafka_message_t* polled) {
        if (!is_accepted(polled)) return false;
        if (watched_) watched_->push(*polled, true);
        return true;
    }

private:
    using clock = std::chrono::steady_clock;
    /// The answer may wait behind a fetch.
    static constexpr std::chrono::seconds recount_period{30};

    static std::uint32_t first_count(const detail::kafka_user_client& client) {
        if (!client.has_setting("auto.offset.reset", "error"))
            throw std::invalid_argument("kafka_pushed_source: set auto.offset.reset=error, or the "
                                        "client skips removed records without a word");
        if (const std::uint32_t found = client.ask_partitions(10'000)) return found;
        throw stream::source_failure("cannot read the topic " + client.topic() +
                                     ": it does not exist, or no broker answers");
    }
    std::uint32_t recount() {
        if (clock::now() < counted_ + recount_period) return 0;
        counted_ = clock::now();
        return client_.ask_partitions(1000);
    }
    void seek(const partition_offsets& offsets) {
        client_.require_no_subscription();
        client_.unassign(std::exchange(assigned_, {}));
        client_.assign(offsets);
        assigned_ = offsets;
    }

    bool is_accepted(const rd_kafka_message_t* polled) const {
        if (polled == nullptr) return false;
        const bool is_of_partition = polled->rkt != nullptr && polled->partition >= 0;
        if (polled->err != RD_KAFKA_RESP_ERR_NO_ERROR && !(watched_ && is_of_partition))
            return false;
        return rd_kafka_topic_name(polled->rkt) == client_.topic();
    }
    void push_record(const rd_kafka_message_t* polled) {
        stream::message record{static_cast<std::uint64_t>(polled->offset),
                               detail::kafka_bytes(polled->payload, polled->len),
                               detail::kafka_bytes(polled->key, polled->key_len)};
        if (const std::int64_t time = rd_kafka_message_timestamp(polled, nullptr); time >= 0)
            record.timestamp = stream::timestamp(std::chrono::milliseconds(time));
        if (!read_headers(polled)) record.problem = "the headers of the message cannot be read";
        record.headers = headers_;
        record.has_null_key = polled->key == nullptr;
        record.has_null_value = polled->payload == nullptr;
        pushed_source::push(static_cast<std::uint32_t>(polled->partition), record);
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

    detail::kafka_user_client client_;
    partition_offsets assigned_;
    clock::time_point counted_ = clock::now();
    std::vector<stream::header> headers_;
    std::unique_ptr<detail::kafka_pushed_topic> watched_; ///< with the brokers
};

} // namespace joinery::extras
