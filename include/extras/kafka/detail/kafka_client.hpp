// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/source.hpp"
#include "kafka_handle.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <memory>
#include <stdexcept>
#include <string>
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

/// A consumer of one topic. Any thread may use it.
///
/// Invariant  no text that leaves through describe() or fail() has the value of a secret setting.
class kafka_client {
public:
    kafka_client(std::string brokers, std::string topic, kafka_settings given)
        : brokers_(std::move(brokers)), name_(std::move(topic)), settings_(std::move(given)) {
        try {
            handle_ = std::make_unique<kafka_handle>(brokers_, settings_);
            topic_ = handle_->topic(name_);
        } catch (const std::invalid_argument& refused) {
            throw stream::source_failure(prefix() + refused.what());
        }
    }

    const std::string& name() const { return name_; }
    kafka_handle& handle() const { return *handle_; }
    rd_kafka_topic_t* topic() const { return topic_.get(); }

    /// A client that sees past open transactions, and whose questions do not wait behind a fetch.
    std::unique_ptr<kafka_handle> make_probe() const {
        return std::make_unique<kafka_handle>(
            brokers_, kafka_joined(settings_, {{"isolation.level", "read_uncommitted"}}));
    }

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

    /// The first offset that the leader still has; negative if it does not answer.
    std::int64_t ask_log_start(std::int32_t p, std::chrono::milliseconds timeout) const {
        const auto found = handle_->ask_offsets(name_, {&p, 1}, RD_KAFKA_OFFSET_BEGINNING, timeout);
        return found.error == RD_KAFKA_RESP_ERR_NO_ERROR ? found.of[0] : -1;
    }

private:
    std::string prefix() const { return "cannot read the topic " + name_ + ": "; }

    std::string brokers_;
    std::string name_;
    kafka_settings settings_;
    std::unique_ptr<kafka_handle> handle_;
    kafka_topic topic_;
};

} // namespace joinery::extras::detail
