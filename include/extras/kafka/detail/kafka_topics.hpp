// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/store.hpp"
#include "../../sink_error.hpp"
#include "kafka_handle.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <librdkafka/rdkafka.h>
#include <map>
#include <mutex>
#include <ranges>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Throws for an error of a sink's client: a store_failure if a retry may fix it.
[[noreturn]] inline void kafka_throw(kafka_handle& client, rd_kafka_resp_err_t error,
                                     const std::string& doing, const std::string& detail = {}) {
    constexpr std::array final{RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE,
                               RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE,
                               RD_KAFKA_RESP_ERR_INVALID_RECORD,
                               RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION,
                               RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED,
                               RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED,
                               RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
                               RD_KAFKA_RESP_ERR_INVALID_TRANSACTION_TIMEOUT,
                               RD_KAFKA_RESP_ERR_INVALID_CONFIG,
                               RD_KAFKA_RESP_ERR_POLICY_VIOLATION,
                               RD_KAFKA_RESP_ERR_UNSUPPORTED_VERSION,
                               RD_KAFKA_RESP_ERR__BAD_MSG,
                               RD_KAFKA_RESP_ERR__UNSUPPORTED_FEATURE};
    std::string text = "Kafka cannot " + doing + ": " + rd_kafka_err2str(error);
    const std::string more = detail.empty() ? client.take_connection_error() : detail;
    if (!more.empty()) text += " (" + client.without_secrets(more) + ")";
    if (std::ranges::find(final, error) != final.end()) throw sink_error(text);
    throw stream::store_failure(text + kafka_file_shortage());
}

/// Creates the topics and partitions that a sink needs, and asks where their logs begin and end.
/// Several threads may use it at once.
///
/// State      a client that sees past open transactions; how many partitions each topic is known
///            to have, how large a batch it takes, and whether it is compacted.
class kafka_topics {
    using clock = std::chrono::steady_clock;

public:
    kafka_topics(const std::string& brokers, const kafka_settings& given,
                 const kafka_configure& configure, std::chrono::milliseconds timeout)
        : client_(brokers, kafka_joined(given, {{"isolation.level", "read_uncommitted"}}),
                  configure),
          timeout_(timeout) {}

    /// Throws std::invalid_argument unless Kafka allows the name.
    static void check_name(std::string_view name) {
        constexpr std::string_view allowed =
            "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
        if (name.empty() || name.size() > 249 || name.find_first_not_of(allowed) != name.npos)
            throw std::invalid_argument("\"" + std::string(name) +
                                        "\" is no name for a topic of Kafka: use up to 249 "
                                        "letters, digits, '.', '_' and '-'");
    }

    static void check_partition(std::uint32_t partition) {
        if (partition >= 100'000) throw sink_error("a topic has at most 100000 partitions");
    }

    /// As provide(), before any broker has answered. A refused login is a sink_error.
    void provide_first(std::string_view name) try {
        provide(name);
    } catch (const stream::store_failure&) {
        if (refusal().empty()) throw;
        throw sink_error("Kafka refuses the sink: " + refusal());
    }
    /// A missing topic gets the broker's defaults.
    void provide(std::string_view name) {
        if (known_partitions(name) != 0) return;
        check_name(name);
        const std::string topic(name);
        const auto layout = await(topic, 1, {});
        const auto policy = ask_policy(topic, layout.broker);
        limit_batches(topic, policy.batch_limit);
        const std::lock_guard held(guard_);
        compacts_[topic] = policy.compacts;
        known_[topic] = layout.partitions.size();
    }
    /// As of provide(). False if the sink may not read the topic's configuration.
    bool is_compacted(std::string_view name) const {
        const std::lock_guard held(guard_);
        const auto found = compacts_.find(name);
        return found != compacts_.end() && found->second;
    }
    /// Throws a sink_error unless the topic has this partition. It adds none, since that would move
    /// the topic's keys.
    void require_partition(std::string_view name, std::uint32_t partition) {
        std::size_t count = known_partitions(name);
        if (partition < count) return;
        for (const auto until = clock::now() + metadata_delay; partition >= count;) {
            if (clock::now() >= until)
                throw sink_error("Kafka cannot write to partition " + std::to_string(partition) +
                                 " of the topic " + std::string(name) + ": its last partition is " +
                                 std::to_string(count - 1));
            pause();
            count = await(std::string(name), 1, {}).partitions.size();
            note_partitions(std::string(name), count);
        }
    }
    /// After a failure: a topic may have been deleted.
    void forget() {
        const std::lock_guard held(guard_);
        known_.clear();
    }

    /// In bytes. Unlimited if the topic's configuration cannot be read, until a batch is refused.
    std::size_t batch_limit(std::string_view name) const {
        const std::lock_guard held(guard_);
        const auto found = batch_limits_.find(name);
        return found == batch_limits_.end() ? SIZE_MAX : found->second;
    }
    void limit_batches(const std::string& name, std::size_t bytes) {
        const std::lock_guard held(guard_);
        std::size_t& limit = batch_limits_.try_emplace(name, bytes).first->second;
        limit = (std::min)(limit, bytes);
    }
    std::string refusal() const { return client_.refusal(); }
    /// Whether a broker answers a question about the topic.
    bool is_answered(const std::string& name) const {
        return client_.ask_layout(client_.topic(name).get(), timeout_).error ==
               RD_KAFKA_RESP_ERR_NO_ERROR;
    }

    /// A topic that compaction keeps small and retention leaves alone, with that partition.
    void provide_compacted(const std::string& name, std::int32_t partition) {
        const auto count = static_cast<std::size_t>(partition) + 1;
        if (known_partitions(name) >= count) return;
        kafka_handle::layout layout;
        try {
            layout = await(name, count,
                           {{"cleanup.policy", "compact"},
                            {"segment.bytes", "52428800"}, // Confluent Cloud's minimum
                            {"unclean.leader.election.enable", "false"}});
        } catch (const sink_error&) { // a policy of the cluster may forbid the other settings
            layout = await(name, count, {{"cleanup.policy", "compact"}});
        }
        if (ask_policy(name, layout.broker).deletes)
            throw sink_error("retention would remove the keys in the topic " + name +
                             ": set its cleanup.policy to compact");
        note_partitions(name, layout.partitions.size());
    }

    std::int64_t ask_high_watermark(const std::string& name, std::int32_t p) {
        return ask_offsets(client_, name, {&p, 1}, RD_KAFKA_OFFSET_END).front();
    }
    /// Waits until a marker follows each of these committed records, which are given by partition.
    void await_markers(const std::string& name, std::map<std::int32_t, std::int64_t> records) {
        for (const auto until = clock::now() + timeout_; !records.empty();) {
            const std::vector<std::int32_t> asked(std::from_range, std::views::keys(records));
            const auto ends = ask_offsets(client_, name, asked, RD_KAFKA_OFFSET_END);
            for (const auto [partition, end] : std::views::zip(asked, ends))
                if (end > records.at(partition) + 1) records.erase(partition);
            if (records.empty()) return;
            if (clock::now() >= until)
                throw stream::store_failure("Kafka has not written the last commit's marker to "
                                            "partition " +
                                            std::to_string(records.begin()->first) +
                                            " of the topic " + name);
            pause();
        }
    }
    /// As kafka_handle::ask_offsets, with retries.
    std::vector<std::int64_t> ask_offsets(kafka_handle& by, const std::string& name,
                                          std::span<const std::int32_t> partitions,
                                          std::int64_t which) const {
        for (const auto until = clock::now() + timeout_;; pause()) {
            // In shorter tries, since a leader that is silent may have a successor.
            auto found =
                by.ask_offsets(name, partitions, which, (std::min)(left(until), timeout_ / 4));
            if (found.error == RD_KAFKA_RESP_ERR_NO_ERROR) {
                by.take_connection_error(); // it is over
                return std::move(found.of);
            }
            if (clock::now() >= until) kafka_throw(by, found.error, "read the topic " + name);
        }
    }

private:
    // The broker that answers may hear of a new partition a moment after its creation.
    static constexpr std::chrono::milliseconds metadata_delay{1000};

    static void pause() { std::this_thread::sleep_for(std::chrono::milliseconds(20)); }
    static std::chrono::milliseconds left(clock::time_point until) {
        return std::chrono::ceil<std::chrono::milliseconds>(until - clock::now());
    }

    // 0 for a topic that is not known.
    std::size_t known_partitions(std::string_view name) const {
        const std::lock_guard held(guard_);
        const auto found = known_.find(name);
        return found == known_.end() ? 0 : found->second;
    }
    void note_partitions(const std::string& name, std::size_t count) {
        const std::lock_guard held(guard_);
        known_[name] = count;
    }

    // The sink does without a policy that it may not read, but not without one that is late.
    kafka_handle::policy ask_policy(const std::string& name, std::int32_t broker) {
        constexpr std::array transient{RD_KAFKA_RESP_ERR__TIMED_OUT, RD_KAFKA_RESP_ERR__TRANSPORT,
                                       RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE,
                                       RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT,
                                       RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART};
        for (const auto until = clock::now() + timeout_;; pause()) {
            auto found = client_.ask_policy(name, broker, left(until));
            if (!std::ranges::contains(transient, found.code)) return found;
            if (clock::now() >= until)
                kafka_throw(client_, found.code, "read the configuration of the topic " + name);
        }
    }

    // Brokers learn of a new topic a moment after the controller has made it.
    kafka_handle::layout await(const std::string& name, std::size_t count,
                               const kafka_settings& settings) {
        const kafka_topic topic = client_.topic(name);
        for (const auto until = clock::now() + timeout_;; pause()) {
            auto found = client_.ask_layout(topic.get(), left(until));
            if (found.partitions.size() >= count) return found;
            if (clock::now() >= until && found.error == RD_KAFKA_RESP_ERR_NO_ERROR)
                found.error = RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION;
            if (found.error == RD_KAFKA_RESP_ERR_NO_ERROR)
                grow(name, count);
            else if (found.error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART && clock::now() < until)
                create(name, settings.empty() ? -1 : static_cast<int>(count), settings);
            else if (found.error != RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE || clock::now() >= until)
                kafka_throw(client_, found.error, "find the topic " + name);
        }
    }

    void create(const std::string& name, int partitions, const kafka_settings& settings) {
        const kafka_owned<rd_kafka_NewTopic_t, rd_kafka_NewTopic_destroy> wanted(
            rd_kafka_NewTopic_new(name.c_str(), partitions, -1, nullptr, 0));
        if (!wanted) refuse_count(name);
        for (const auto& [key, value] : settings)
            rd_kafka_NewTopic_set_config(wanted.get(), key.c_str(), value.c_str());
        check(client_.administer(rd_kafka_CreateTopics, wanted.get(), -1, timeout_),
              rd_kafka_CreateTopics_result_topics, RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS,
              "create the topic " + name);
    }
    void grow(const std::string& name, std::size_t count) {
        const kafka_owned<rd_kafka_NewPartitions_t, rd_kafka_NewPartitions_destroy> wanted(
            rd_kafka_NewPartitions_new(name.c_str(), count, nullptr, 0));
        if (!wanted) refuse_count(name);
        check(client_.administer(rd_kafka_CreatePartitions, wanted.get(), -1, timeout_),
              rd_kafka_CreatePartitions_result_topics, RD_KAFKA_RESP_ERR_INVALID_PARTITIONS,
              "add partitions to the topic " + name);
    }
    [[noreturn]] static void refuse_count(const std::string& name) {
        throw std::invalid_argument("the topic " + name + " would have too many partitions");
    }

    // `raced` says that another worker was faster.
    template <class Results>
    void check(const kafka_event& answer, Results results, rd_kafka_resp_err_t raced,
               const std::string& doing) {
        if (const auto error = rd_kafka_event_error(answer.get()))
            kafka_throw(client_, error, doing);
        std::size_t size = 0;
        const rd_kafka_topic_result_t** each = results(answer.get(), &size);
        if (size != 1) kafka_throw(client_, RD_KAFKA_RESP_ERR__BAD_MSG, doing);
        const auto error = rd_kafka_topic_result_error(each[0]);
        if (error == RD_KAFKA_RESP_ERR_NO_ERROR || error == raced) return;
        const char* why = rd_kafka_topic_result_error_string(each[0]);
        kafka_throw(client_, error, doing, why == nullptr ? "" : why);
    }

    kafka_handle client_;
    std::chrono::milliseconds timeout_;
    mutable std::mutex guard_; ///< of the maps
    std::map<std::string, std::size_t, std::less<>> known_, batch_limits_;
    std::map<std::string, bool, std::less<>> compacts_;
};

} // namespace joinery::extras::detail
