// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/source.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

template <class T, auto destroy>
struct kafka_destroyer {
    void operator()(T* owned) const { destroy(owned); }
};
template <class T, auto destroy>
using kafka_owned = std::unique_ptr<T, kafka_destroyer<T, destroy>>;
using kafka_message = kafka_owned<rd_kafka_message_t, rd_kafka_message_destroy>;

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

/// A consumer of one topic, and the questions about that topic. Each question waits for a broker;
/// any thread may ask.
///
/// Invariant  no text that leaves through describe() or fail() has the value of a secret setting.
class kafka_client {
public:
    using settings = std::vector<std::pair<std::string, std::string>>;

    struct layout {
        rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
        std::vector<rd_kafka_resp_err_t> partitions; ///< the error of each
        std::int32_t broker = -1;                    ///< one that leads a partition
    };
    struct policy {
        std::string error; ///< why it is not known
        bool compacts = false;
    };

    kafka_client(const std::string& brokers, std::string topic, const settings& given)
        : name_(std::move(topic)) {
        // The client would take them for the name of a host, and log it.
        if (brokers.find('@') != std::string::npos)
            fail("credentials belong in the settings sasl.username and sasl.password, not in the "
                 "address of a broker");
        for (const auto& [key, value] : given) note_secret(key, value);
        kafka_owned<rd_kafka_conf_t, rd_kafka_conf_destroy> made(rd_kafka_conf_new());
        for (const auto& [key, value] : given) set(made.get(), key, value);
        set(made.get(), "bootstrap.servers", brokers);
        set(made.get(), "enable.partition.eof", "true");
        set(made.get(), "allow.auto.create.topics", "false");
        set(made.get(), "auto.offset.reset", "error");
        rd_kafka_conf_set_opaque(made.get(), this);
        rd_kafka_conf_set_error_cb(made.get(), on_error);
        std::array<char, 512> error{};
        client_.reset(rd_kafka_new(RD_KAFKA_CONSUMER, made.get(), error.data(), error.size()));
        if (!client_) fail(error.data());
        static_cast<void>(made.release()); // the client has them
        topic_.reset(rd_kafka_topic_new(client_.get(), name_.c_str(), nullptr));
        if (!topic_) fail(rd_kafka_err2str(rd_kafka_last_error()));
    }

    const std::string& name() const { return name_; }
    rd_kafka_topic_t* topic() const { return topic_.get(); }

    std::string describe(std::string why) const {
        for (const std::string& secret : secrets_)
            for (auto at = why.find(secret); at != std::string::npos; at = why.find(secret, at + 3))
                why.replace(at, secret.size(), "***");
        return "cannot read the topic " + name_ + ": " + why;
    }
    [[noreturn]] void fail(const std::string& why) const {
        throw stream::source_failure(describe(why));
    }

    /// The newest error of a connection since the last call, as the broker or the system put it.
    std::string take_connection_error() {
        rd_kafka_poll(client_.get(), 0);
        const std::lock_guard held(guard_);
        return std::exchange(connection_error_, {});
    }

    /// As of the last fetch, and negative before the first. Does not wait.
    std::int64_t high_watermark(std::int32_t p) const {
        std::int64_t low = -1;
        std::int64_t high = -1;
        rd_kafka_get_watermark_offsets(client_.get(), name_.c_str(), p, &low, &high);
        return high;
    }

    /// The first offset that the leader still has; negative if it does not answer.
    std::int64_t ask_log_start(std::int32_t p, std::chrono::milliseconds timeout) const {
        std::int64_t low = -1;
        std::int64_t high = -1;
        const auto error = rd_kafka_query_watermark_offsets(client_.get(), name_.c_str(), p, &low,
                                                            &high, count(timeout));
        return error == RD_KAFKA_RESP_ERR_NO_ERROR ? low : -1;
    }

    layout ask_layout(std::chrono::milliseconds timeout) const {
        const rd_kafka_metadata_t* said = nullptr;
        layout found;
        found.error = rd_kafka_metadata(client_.get(), 0, topic_.get(), &said, count(timeout));
        const kafka_owned<const rd_kafka_metadata_t, rd_kafka_metadata_destroy> kept(said);
        if (found.error != RD_KAFKA_RESP_ERR_NO_ERROR) return found;
        found.error =
            said->topic_cnt == 1 ? said->topics[0].err : RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
        if (found.error != RD_KAFKA_RESP_ERR_NO_ERROR) return found;
        found.partitions.resize(static_cast<std::size_t>(said->topics[0].partition_cnt));
        for (std::size_t i = 0; i < found.partitions.size(); ++i) {
            const auto& each = said->topics[0].partitions[i];
            const auto p = static_cast<std::size_t>(each.id);
            if (each.leader >= 0)
                found.broker = each.leader;
            else if (p < found.partitions.size())
                found.partitions[p] = RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
        }
        return found;
    }

    policy ask_policy(std::int32_t broker, std::chrono::milliseconds timeout) const {
        const kafka_owned<rd_kafka_queue_t, rd_kafka_queue_destroy> answers(
            rd_kafka_queue_new(client_.get()));
        const kafka_owned<rd_kafka_AdminOptions_t, rd_kafka_AdminOptions_destroy> options(
            rd_kafka_AdminOptions_new(client_.get(), RD_KAFKA_ADMIN_OP_DESCRIBECONFIGS));
        rd_kafka_AdminOptions_set_request_timeout(options.get(), count(timeout), nullptr, 0);
        if (broker >= 0) rd_kafka_AdminOptions_set_broker(options.get(), broker, nullptr, 0);
        const kafka_owned<rd_kafka_ConfigResource_t, rd_kafka_ConfigResource_destroy> about(
            rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, name_.c_str()));
        rd_kafka_ConfigResource_t* asked = about.get();
        rd_kafka_DescribeConfigs(client_.get(), &asked, 1, options.get(), answers.get());
        // An answer always comes: at the timeout, an error.
        const kafka_owned<rd_kafka_event_t, rd_kafka_event_destroy> answer(
            rd_kafka_queue_poll(answers.get(), -1));
        if (!answer) return {"no answer"};
        if (rd_kafka_event_error(answer.get()) != RD_KAFKA_RESP_ERR_NO_ERROR)
            return {rd_kafka_event_error_string(answer.get())};
        std::size_t size = 0;
        const auto** resources = rd_kafka_DescribeConfigs_result_resources(
            rd_kafka_event_DescribeConfigs_result(answer.get()), &size);
        return size == 1 ? policy_in(resources[0]) : policy{"no answer"};
    }

private:
    static int count(std::chrono::milliseconds timeout) {
        return static_cast<int>(std::clamp<std::int64_t>(timeout.count(), 1, 3'600'000));
    }

    static policy policy_in(const rd_kafka_ConfigResource_t* topic) {
        if (const auto error = rd_kafka_ConfigResource_error(topic))
            return {rd_kafka_err2str(error)};
        std::size_t size = 0;
        const auto** entries = rd_kafka_ConfigResource_configs(topic, &size);
        for (std::size_t i = 0; i < size; ++i) {
            const char* value = rd_kafka_ConfigEntry_value(entries[i]);
            if (value != nullptr &&
                std::string_view(rd_kafka_ConfigEntry_name(entries[i])) == "cleanup.policy")
                return {"", std::string_view(value).find("compact") != std::string_view::npos};
        }
        return {"the broker names no cleanup.policy"};
    }

    static void on_error(rd_kafka_t*, int error, const char* reason, void* self) {
        if (error == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) return; // follows the one that says why
        auto& client = *static_cast<kafka_client*>(self);
        const std::lock_guard held(client.guard_);
        client.connection_error_ = reason;
    }

    void note_secret(const std::string& key, const std::string& value) {
        constexpr std::array marks{"password", "secret", "passphrase", "key.pem", ".config"};
        if (std::ranges::none_of(marks, [&](auto mark) { return key.find(mark) != key.npos; }))
            return;
        if (!value.empty()) secrets_.push_back(value);
        // A line of a properties file that was not split.
        if (const auto at = key.find('='); at != key.npos && at + 1 < key.size())
            secrets_.push_back(key.substr(at + 1));
    }
    void set(rd_kafka_conf_t* to, const std::string& key, const std::string& value) const {
        std::array<char, 512> error{};
        if (rd_kafka_conf_set(to, key.c_str(), value.c_str(), error.data(), error.size()) !=
            RD_KAFKA_CONF_OK)
            fail(error.data());
    }

    std::string name_;
    std::vector<std::string> secrets_;
    std::mutex guard_;
    std::string connection_error_;
    kafka_owned<rd_kafka_t, rd_kafka_destroy> client_;
    kafka_owned<rd_kafka_topic_t, rd_kafka_topic_destroy> topic_;
};

} // namespace joinery::extras::detail
