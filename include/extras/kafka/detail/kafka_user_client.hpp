// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/source.hpp"
#include "../../pushed_source.hpp"
#include "kafka_handle.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// One topic of a librdkafka consumer that the program creates and polls. It keeps no handle of
/// that client, so the program may destroy the client first.
class kafka_user_client {
public:
    kafka_user_client(rd_kafka_t* client, std::string topic)
        : client_(client), topic_(std::move(topic)) {}

    const std::string& topic() const { return topic_; }
    /// Throws std::invalid_argument, which names the `consequence` of another value.
    void require_setting(const std::string& name, const std::string& value,
                         const std::string& consequence) const {
        std::array<char, 16> found{};
        std::size_t size = found.size();
        rd_kafka_conf_get(rd_kafka_conf(client_), name.c_str(), found.data(), &size);
        if (found.data() != value)
            throw std::invalid_argument("kafka_pushed_source: set " + name + '=' + value + ", or " +
                                        consequence);
    }
    /// Waits for a broker. Returns 0 if there is no answer, or no such topic.
    std::uint32_t ask_partitions(int timeout_ms) const {
        const kafka_topic handle(rd_kafka_topic_new(client_, topic_.c_str(), nullptr));
        const rd_kafka_metadata_t* answer = nullptr;
        if (!handle || rd_kafka_metadata(client_, 0, handle.get(), &answer, timeout_ms) !=
                           RD_KAFKA_RESP_ERR_NO_ERROR)
            return 0;
        const kafka_owned<const rd_kafka_metadata_t, rd_kafka_metadata_destroy> owned(answer);
        return answer->topic_cnt == 1 ? static_cast<std::uint32_t>(answer->topics[0].partition_cnt)
                                      : 0;
    }
    /// As of the last fetch, and 0 before the first.
    std::uint64_t high_watermark(std::uint32_t partition) const {
        std::int64_t low = 0;
        std::int64_t high = 0;
        rd_kafka_get_watermark_offsets(client_, topic_.c_str(),
                                       static_cast<std::int32_t>(partition), &low, &high);
        return static_cast<std::uint64_t>((std::max)(high, std::int64_t{0}));
    }

    /// Throws std::logic_error.
    void require_no_subscription() const {
        rd_kafka_topic_partition_list_t* topics = nullptr;
        rd_kafka_subscription(client_, &topics);
        if (const partition_list subscribed(topics); subscribed && subscribed->cnt != 0)
            throw std::logic_error("kafka_pushed_source: the client must not subscribe");
    }
    // These two throw stream::source_failure.
    void assign(const partition_offsets& offsets) const {
        check(rd_kafka_incremental_assign(client_, list_of(offsets).get()));
    }
    void unassign(const partition_offsets& offsets) const {
        check(rd_kafka_incremental_unassign(client_, list_of(offsets).get()));
    }
    /// The next poll that finds no message returns at once.
    void interrupt_poll() const {
        const kafka_owned<rd_kafka_queue_t, rd_kafka_queue_destroy> queue(
            rd_kafka_queue_get_consumer(client_));
        if (queue) rd_kafka_queue_yield(queue.get());
    }

private:
    using partition_list =
        kafka_owned<rd_kafka_topic_partition_list_t, rd_kafka_topic_partition_list_destroy>;

    partition_list list_of(const partition_offsets& offsets) const {
        partition_list list(rd_kafka_topic_partition_list_new(0));
        for (const auto& [partition, offset] : offsets)
            rd_kafka_topic_partition_list_add(list.get(), topic_.c_str(),
                                              static_cast<std::int32_t>(partition))
                ->offset = offset ? static_cast<std::int64_t>(*offset) : RD_KAFKA_OFFSET_BEGINNING;
        return list;
    }
    void check(rd_kafka_error_t* result) const {
        if (const kafka_error error{result})
            throw stream::source_failure("cannot assign the partitions of " + topic_ + ": " +
                                         rd_kafka_error_string(result));
    }

    rd_kafka_t* client_;
    std::string topic_;
};

} // namespace joinery::extras::detail
