// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/hex.hpp"
#include "../../../stream/message.hpp"
#include "../../../wire/text.hpp"
#include "kafka_handle.hpp"
#include "kafka_topics.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <librdkafka/rdkafka.h>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <thread>

namespace joinery::extras::detail {

/// Names a message in an error by the start of its key, as one line of UTF-8.
inline std::string kafka_message_name(std::optional<std::string_view> key) {
    constexpr std::size_t max_shown_bytes = 64;
    if (!key) return "the message with a null key";
    std::string shown;
    std::string_view rest = *key;
    while (!rest.empty() && key->size() - rest.size() < max_shown_bytes) {
        const std::size_t length = wire::character_length(rest);
        const bool is_text = length != 0 && !wire::is_control(rest.substr(0, length));
        const std::string_view next = rest.substr(0, is_text ? length : 1);
        if (next == "\"" || next == "\\") shown += '\\';
        shown += is_text ? std::string(next) : "\\x" + containers::to_hex(next);
        rest.remove_prefix(next.size());
    }
    return "the message with the key \"" + shown + (rest.empty() ? "\"" : "\"...");
}

/// A transactional producer. To make one fences all earlier ones with its id, and ends their open
/// transaction. After an exception it is good for abort() only.
class kafka_writer {
    using clock = std::chrono::steady_clock;
    using milliseconds = std::chrono::milliseconds;

public:
    struct row {
        std::string_view topic;
        std::optional<std::string_view> key;
        std::optional<std::string_view> value;
        std::span<const stream::header> headers = {};
        std::int32_t partition = RD_KAFKA_PARTITION_UA;
        std::int64_t timestamp = time_of_sending; ///< in milliseconds since 1970
        bool is_step_key = false;                 ///< key_offset() has its offset
        bool has_optional_headers = false;        ///< a retry under a lower limit omits them
    };
    // The special timestamps of librdkafka and of Kafka.
    static constexpr std::int64_t time_of_sending = 0, no_timestamp = -1;

    kafka_writer(kafka_topics& limits, const std::string& brokers, const kafka_settings& given,
                 const kafka_configure& configure, const std::string& id,
                 const std::string& first_topic, std::chrono::milliseconds timeout)
        : limits_(limits),
          id_(id),
          timeout_(timeout),
          client_(brokers, kafka_joined(given, {{"transactional.id", id}}), configure, on_delivery),
          batch_size_((std::min)(setting("batch.size"), setting("message.max.bytes"))) {
        // Without a connection the client would look for its coordinator half a second later.
        if (const auto error = client_.ask_layout(topic(first_topic).handle.get(), timeout_).error)
            kafka_throw(client_, error, "start the producer " + id_);
        check(rd_kafka_init_transactions(client_.get(), kafka_timeout(timeout_)), "start");
    }
    kafka_writer(const kafka_writer&) = delete;
    kafka_writer& operator=(const kafka_writer&) = delete;
    ~kafka_writer() {
        rd_kafka_purge(client_.get(), RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
        rd_kafka_poll(client_.get(), 0);
    }

    /// The settings that the user's may override.
    static kafka_settings default_settings(milliseconds transaction_timeout) {
        const int timeout = (std::max)(kafka_timeout(transaction_timeout), 1000);
        return {{"transaction.timeout.ms", std::to_string(timeout)},
                {"partitioner", "murmur2_random"}};
    }
    /// The most bytes that a batch with only this row takes.
    static std::size_t size_with_batch(const row& next) { return batch_head + size_of(next); }
    /// Of a batch, as far as it is known.
    std::size_t size_limit(std::string_view topic) const {
        return (std::min)(limits_.batch_limit(topic), setting("message.max.bytes"));
    }

    /// Waits until the client knows a partition that exists. Returns how many the topic has.
    std::size_t await_partition(const std::string& name, std::size_t partition) {
        for (const auto until = clock::now() + timeout_;;) {
            const auto found = client_.ask_layout(topic(name).handle.get(), timeout_);
            if (partition < found.partitions.size()) return found.partitions.size();
            if (clock::now() >= until)
                kafka_throw(client_,
                            found.error != RD_KAFKA_RESP_ERR_NO_ERROR
                                ? found.error
                                : RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION,
                            "find the topic " + name);
            std::this_thread::sleep_for(milliseconds(20));
        }
    }

    void begin() {
        client_.take_connection_error(); // it is over
        began_ = clock::now();
        bytes_ = 0;
        receipt_.key_offsets.clear();
        check(rd_kafka_begin_transaction(client_.get()), "begin a transaction of");
    }

    /// Waits while the client's queue is full, and to end a batch at the topic's limit.
    void send(const row& next) {
        target& to = topic(next.topic);
        // The client has one batch.size for all topics, and does not split a refused batch.
        const std::size_t limit = to.rows > 0 ? to.batch_limit : limits_.batch_limit(next.topic);
        const std::size_t size = size_of(next);
        if (limit < batch_size_ && to.rows > 0 && batch_head + to.bytes + size > limit) flush();
        to.batch_limit = limit;
        ++to.rows;
        to.bytes += size;
        to.has_optional_headers = to.has_optional_headers || next.has_optional_headers;
        to.has_timestamps = to.has_timestamps || next.timestamp != time_of_sending;
        bytes_ += size;
        if (produce(to.handle.get(), next) == RD_KAFKA_RESP_ERR_NO_ERROR) return;
        // Only a row that has failed once pays for the clock.
        for (auto until = clock::now() + timeout_;; rd_kafka_poll(client_.get(), 10)) {
            const auto error = produce(to.handle.get(), next);
            if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return;
            const bool is_full = error == RD_KAFKA_RESP_ERR__QUEUE_FULL;
            if (is_full && clock::now() >= until && is_merely_slow())
                until = clock::now() + timeout_;
            if (is_full && clock::now() < until) continue;
            rd_kafka_poll(client_.get(), 0);
            check_deliveries();
            kafka_throw(client_, error, "write to the topic " + std::string(next.topic),
                        is_too_large(error) ? size_text(kafka_message_name(next.key), size) : "");
        }
    }

    /// Waits until the brokers have all rows.
    void flush() {
        auto error = RD_KAFKA_RESP_ERR_NO_ERROR;
        do error = rd_kafka_flush(client_.get(), kafka_timeout(timeout_));
        while (error == RD_KAFKA_RESP_ERR__TIMED_OUT && is_merely_slow());
        check_deliveries();
        if (error != RD_KAFKA_RESP_ERR_NO_ERROR) kafka_throw(client_, error, "write as " + id_);
        for (auto& [_, each] : topics_) each = {std::move(each.handle)};
    }
    /// After flush(), where a step's key is; -1 if that is unknown. All keys of a transaction are
    /// in one topic.
    std::int64_t key_offset(std::int32_t partition) const {
        const auto found = receipt_.key_offsets.find(partition);
        return found == receipt_.key_offsets.end() ? -1 : found->second;
    }
    /// All of them by partition, until the next transaction begins.
    const std::map<std::int32_t, std::int64_t>& key_offsets() const { return receipt_.key_offsets; }

    void commit() {
        check(rd_kafka_commit_transaction(client_.get(), kafka_timeout(timeout_)),
              "commit the transaction of");
    }
    /// False if the transaction may still be open. The next producer or the broker's timeout then
    /// aborts it.
    bool abort() {
        const kafka_error error(rd_kafka_abort_transaction(client_.get(), 1000));
        // A fatal error nearly always means that the producer was fenced.
        return !error || rd_kafka_error_is_fatal(error.get()) != 0;
    }
    /// After a failure, a transaction.timeout.ms for the next try. Kafka limits a transaction as a
    /// whole, so one that a slow link or a quota has held up needs a producer with a longer limit.
    milliseconds time_for_retry() const {
        constexpr milliseconds most = std::chrono::minutes(15); // that brokers allow by default
        return (std::min)({4 * age(), allowance(), most});
    }

private:
    // The most bytes that Kafka's format adds.
    static constexpr std::size_t batch_head = 61, row_head = 36, header_head = 10;

    struct target {
        kafka_topic handle;
        // The rest is about the rows since the last flush.
        std::size_t rows = 0, bytes = 0, batch_limit = 0;
        bool has_optional_headers = false, has_timestamps = false;
    };
    struct receipt {
        rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR; ///< the first
        std::string topic;                                      ///< of the error
        std::string message_name;                               ///< of the error
        std::map<std::int32_t, std::int64_t> key_offsets;       ///< by partition
    };
    struct address {
        receipt* to;
        bool wants_offset;
    };

    static void on_delivery(rd_kafka_t*, const rd_kafka_message_t* sent, void*) {
        const auto [to, wants_offset] = *static_cast<const address*>(sent->_private);
        if (wants_offset) to->key_offsets[sent->partition] = sent->offset;
        // The client purges the other rows when one fails.
        const bool has_cause =
            to->error != RD_KAFKA_RESP_ERR_NO_ERROR && to->error != RD_KAFKA_RESP_ERR__PURGE_QUEUE;
        if (sent->err == RD_KAFKA_RESP_ERR_NO_ERROR || has_cause) return;
        to->error = sent->err;
        to->topic = rd_kafka_topic_name(sent->rkt);
        std::optional<std::string_view> key;
        if (sent->key != nullptr) key = kafka_bytes(sent->key, sent->key_len);
        to->message_name = kafka_message_name(key);
    }

    static bool is_too_large(rd_kafka_resp_err_t error) {
        return error == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE ||
               error == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE;
    }
    static std::string size_text(const std::string& message_name, std::size_t size) {
        return message_name + " takes about " + std::to_string(batch_head + size) + " bytes";
    }

    static std::size_t size_of(const row& next) {
        std::size_t size = row_head + next.key.value_or("").size() + next.value.value_or("").size();
        for (const auto& [name, value] : next.headers)
            size += header_head + name.size() + value.size();
        return size;
    }
    std::size_t setting(const char* name) const {
        std::array<char, 32> digits{};
        std::size_t size = digits.size();
        rd_kafka_conf_get(rd_kafka_conf(client_.get()), name, digits.data(), &size);
        return std::strtoul(digits.data(), nullptr, 10);
    }

    milliseconds age() const { return std::chrono::ceil<milliseconds>(clock::now() - began_); }
    // The timeout, and again for each 32 KiB of this transaction.
    milliseconds allowance() const {
        return milliseconds(kafka_timeout(timeout_)) *
               static_cast<std::int64_t>(1 + (bytes_ >> 15U));
    }
    // The client reports nothing until a whole batch has arrived, so another connection must tell.
    bool is_merely_slow() const {
        const milliseconds limit(setting("transaction.timeout.ms"));
        return receipt_.error == RD_KAFKA_RESP_ERR_NO_ERROR &&
               age() < (std::min)(allowance(), limit) &&
               limits_.is_answered(topics_.begin()->first);
    }
    target& topic(std::string_view name) {
        auto found = topics_.find(name);
        if (found == topics_.end())
            found = topics_.emplace(name, target{client_.topic(std::string(name))}).first;
        return found->second;
    }

    rd_kafka_resp_err_t produce(rd_kafka_topic_t* to, const row& next) {
        // To the client only a null pointer is no key or no value.
        const auto data = [](const std::optional<std::string_view>& text) {
            return const_cast<char*>(!text ? nullptr : text->empty() ? "" : text->data());
        };
        kafka_owned<rd_kafka_headers_t, rd_kafka_headers_destroy> headers(
            next.headers.empty() ? nullptr : rd_kafka_headers_new(next.headers.size()));
        for (const auto& [name, value] : next.headers)
            rd_kafka_header_add(headers.get(), data(name), static_cast<::ssize_t>(name.size()),
                                data(value), static_cast<::ssize_t>(value.size()));
        std::array<rd_kafka_vu_t, 8> parts{};
        std::size_t count = 0;
        const auto add = [&](rd_kafka_vtype_t type) -> auto& {
            parts.at(count).vtype = type;
            return parts.at(count++).u;
        };
        add(RD_KAFKA_VTYPE_RKT).rkt = to;
        add(RD_KAFKA_VTYPE_PARTITION).i32 = next.partition;
        add(RD_KAFKA_VTYPE_TIMESTAMP).i64 = next.timestamp;
        add(RD_KAFKA_VTYPE_MSGFLAGS).i = RD_KAFKA_MSG_F_COPY;
        add(RD_KAFKA_VTYPE_KEY).mem = {data(next.key), next.key.value_or("").size()};
        add(RD_KAFKA_VTYPE_VALUE).mem = {data(next.value), next.value.value_or("").size()};
        add(RD_KAFKA_VTYPE_OPAQUE).ptr = &addresses_.at(next.is_step_key ? 1 : 0);
        if (headers) add(RD_KAFKA_VTYPE_HEADERS).headers = headers.get();
        if (const kafka_error error{rd_kafka_produceva(client_.get(), parts.data(), count)})
            return rd_kafka_error_code(error.get());
        static_cast<void>(headers.release()); // the message has them
        return RD_KAFKA_RESP_ERR_NO_ERROR;
    }

    void check_deliveries() {
        if (receipt_.error == RD_KAFKA_RESP_ERR_NO_ERROR) return;
        // If it is not the fault of a row, the transaction knows the cause. It cannot commit.
        if (receipt_.error == RD_KAFKA_RESP_ERR__PURGE_QUEUE) commit();
        const target& to = topic(receipt_.topic);
        const std::string doing = "write to the topic " + receipt_.topic;
        if (is_too_large(receipt_.error)) {
            if (to.rows <= 1 && !to.has_optional_headers)
                kafka_throw(client_, receipt_.error, doing,
                            size_text(receipt_.message_name, to.bytes));
            limits_.limit_batches(receipt_.topic, (std::min)(to.bytes, batch_size_) / 4);
            throw stream::store_failure(
                "a batch is too large for the topic " + receipt_.topic +
                ": the next are smaller. Set batch.size to its max.message.bytes");
        }
        // If the client has set all timestamps, its clock is wrong, and a retry may succeed.
        if (receipt_.error == RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP && to.has_timestamps)
            throw sink_error(
                "Kafka cannot " + doing +
                ": a message's timestamp is too far from the broker's clock; see the "
                "topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms");
        kafka_throw(client_, receipt_.error, doing);
    }
    void check(rd_kafka_error_t* result, const std::string& doing) {
        const kafka_error error(result);
        if (!error) return;
        kafka_throw(client_, rd_kafka_error_code(result), doing + " the producer " + id_,
                    rd_kafka_error_string(result));
    }

    kafka_topics& limits_;
    std::string id_;
    std::chrono::milliseconds timeout_;
    clock::time_point began_; ///< the transaction
    std::size_t bytes_ = 0;   ///< of its rows
    receipt receipt_;
    std::array<address, 2> addresses_{{{&receipt_, false}, {&receipt_, true}}};
    kafka_handle client_;
    std::size_t batch_size_; ///< the client's
    std::map<std::string, target, std::less<>> topics_;
};

} // namespace joinery::extras::detail
