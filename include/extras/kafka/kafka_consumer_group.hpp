// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/source.hpp"
#include "../consumer_options.hpp"
#include "detail/kafka_handle.hpp"
#include "kafka_source.hpp"

#include <chrono>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <map>
#include <optional>
#include <string>
#include <utility>

// Needs librdkafka, 2.0 or newer (Debian: librdkafka-dev), and the library rdkafka.

namespace joinery::extras {

/// Publishes one topic's offsets under a consumer group of Kafka, for lag monitors. It does not
/// join the group, and Kafka takes its commits only while nobody else has.
///
/// Invariant  one commit is under way at most, and only the latest offsets wait behind it.
class kafka_consumer_group final : public detail::named_group {
public:
    /// Of the options it uses patience, settings and configure. Throws std::invalid_argument.
    kafka_consumer_group(const std::string& brokers, std::string topic, std::string group,
                         const kafka_source_options& options = {})
        : topic_(std::move(topic)),
          group_(std::move(group)),
          patience_(detail::kafka_timeout(options.patience)),
          // A commit that finds no coordinator waits for the session's timeout, and so does the
          // end.
          client_(brokers,
                  detail::kafka_joined(
                      detail::kafka_joined({{"log_level", "0"}, {"session.timeout.ms", "6000"}},
                                           options.settings),
                      {{"group.id", group_}, {"enable.auto.commit", "false"}}),
                  options.configure),
          answers_(rd_kafka_queue_new(client_.get())) {}
    /// Waits briefly for the last offsets.
    ~kafka_consumer_group() override {
        for (int left = 2; left > 0 && is_busy_; --left) advance(2000);
    }

    std::optional<std::uint64_t> committed(std::uint32_t partition) override {
        const partition_list asked = list_of({{partition, 0}});
        auto error = rd_kafka_committed(client_.get(), asked.get(), patience_);
        if (error == RD_KAFKA_RESP_ERR_NO_ERROR) error = asked->elems[0].err;
        if (error != RD_KAFKA_RESP_ERR_NO_ERROR)
            throw stream::source_failure(describe("read", error));
        const std::int64_t offset = asked->elems[0].offset;
        return offset < 0 ? std::nullopt : std::optional(static_cast<std::uint64_t>(offset));
    }
    void commit(const std::map<std::uint32_t, std::uint64_t>& offsets) override {
        waiting_ = offsets;
        advance(0);
    }
    /// Each new cause once.
    std::optional<std::string> poll_warning() override {
        advance(0);
        client_.take_connection_error(); // or they would queue up
        const bool is_new = std::exchange(reported_, error_) != error_;
        if (!is_new || error_ == RD_KAFKA_RESP_ERR_NO_ERROR) return std::nullopt;
        return describe("committed", error_);
    }

private:
    using partition_list =
        detail::kafka_owned<rd_kafka_topic_partition_list_t, rd_kafka_topic_partition_list_destroy>;

    std::string group_name() const override { return group_; }

    partition_list list_of(const std::map<std::uint32_t, std::uint64_t>& offsets) const {
        partition_list made(rd_kafka_topic_partition_list_new(1));
        for (const auto& [partition, offset] : offsets)
            rd_kafka_topic_partition_list_add(made.get(), topic_.c_str(),
                                              static_cast<std::int32_t>(partition))
                ->offset = static_cast<std::int64_t>(offset);
        return made;
    }
    std::string describe(const char* verb, rd_kafka_resp_err_t error) const {
        const bool has_members = error == RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID;
        return "the offsets of " + topic_ + " in the consumer group " + group_ + " cannot be " +
               verb + ": " +
               (has_members ? "other consumers are still members of it" : rd_kafka_err2str(error));
    }
    void advance(int wait_ms) {
        if (is_busy_) {
            const detail::kafka_event answer(rd_kafka_queue_poll(answers_.get(), wait_ms));
            if (!answer) return;
            error_ = rd_kafka_event_error(answer.get());
            is_busy_ = false;
        }
        if (waiting_.empty()) return;
        const partition_list offsets = list_of(std::exchange(waiting_, {}));
        const auto error =
            rd_kafka_commit_queue(client_.get(), offsets.get(), answers_.get(), nullptr, nullptr);
        is_busy_ = error == RD_KAFKA_RESP_ERR_NO_ERROR;
        if (!is_busy_) error_ = error;
    }

    std::string topic_, group_;
    int patience_; ///< ms
    detail::kafka_handle client_;
    detail::kafka_owned<rd_kafka_queue_t, rd_kafka_queue_destroy> answers_;
    std::map<std::uint32_t, std::uint64_t> waiting_;
    bool is_busy_ = false;
    rd_kafka_resp_err_t error_ = RD_KAFKA_RESP_ERR_NO_ERROR, reported_ = RD_KAFKA_RESP_ERR_NO_ERROR;
};

} // namespace joinery::extras
