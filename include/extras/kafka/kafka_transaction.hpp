// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/hex.hpp"
#include "../../stream/dead_letter.hpp"
#include "../../stream/message.hpp"
#include "../detail/connectors/sink/value.hpp"
#include "../detail/system/json_text.hpp"
#include "../sink_error.hpp"
#include "detail/kafka_dead_letter.hpp"
#include "detail/kafka_topics.hpp"
#include "detail/kafka_writer.hpp"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace joinery::extras {

class kafka_sink;
namespace detail {
class kafka_lane;
}

/// What the rows of a step are written to by a kafka_sink. A topic that is missing is created with
/// the broker's defaults.
///
/// Invariant  once a row has failed, the step fails, also if the program catches the error.
class kafka_transaction {
public:
    /// Any bytes, or std::nullopt for Kafka's null.
    using bytes = std::optional<std::string_view>;

    struct message {
        std::string_view topic;
        bytes key = {};
        bytes value = {};
        std::span<const stream::header> headers = {};
        /// By default the time of sending. stream::start_of_time stands for no timestamp, and 0 is
        /// sent as 1 ms. Any other time before 1970 is a sink_error.
        std::optional<stream::timestamp> timestamp = {};
        /// By default the key chooses it. One that the topic lacks is a sink_error.
        std::optional<std::uint32_t> partition = {};
    };

    kafka_transaction(const kafka_transaction&) = delete;
    kafka_transaction& operator=(const kafka_transaction&) = delete;

    /// Adds a message. Its key chooses the partition, as in the Java client.
    void send(std::string_view topic, bytes key, bytes value,
              std::span<const stream::header> headers = {}) {
        send(message{topic, key, value, headers});
    }
    void send(std::string_view topic, bytes key, bytes value,
              std::initializer_list<stream::header> headers) {
        send(topic, key, value, std::span(headers.begin(), headers.size()));
    }
    /// Adds a message that may have a timestamp and a partition.
    void send(const message& next) { add(next, false); }

    /// Adds a message with the values as a JSON array. Its key is the slot, such as "shard-0", so
    /// the rows of a slot stay in order. A compacted topic is a sink_error: it needs send().
    template <class... Values>
        requires(sizeof...(Values) > 0)
    void insert(std::string_view topic, const Values&... values) {
        std::string row;
        for (const detail::sink_value& each : detail::values_of(values...))
            row += (row.empty() ? '[' : ',') + json(each);
        add({topic, slot_, row + ']'}, true);
    }

private:
    friend kafka_sink;
    friend detail::kafka_lane;

    kafka_transaction(detail::kafka_topics& topics, detail::kafka_writer& writer,
                      std::string_view slot)
        : topics_(topics), writer_(writer), slot_(slot) {}

    static std::string json(const detail::sink_value& value) {
        using kind = detail::sink_value::kind;
        if (value.is_null || !std::isfinite(value.real)) return "null";
        if (value.type == kind::text || value.type == kind::time)
            return detail::json_string(value.text);
        if (value.type != kind::bytes) return value.spelled();
        return '"' + containers::to_hex(value.text, containers::upper_hex_digits) + '"';
    }

    void add(const message& next, bool has_slot_key) {
        rethrow();
        try {
            detail::kafka_writer::row row{next.topic, next.key, next.value, next.headers};
            row.timestamp = timestamp_of(next);
            provide(next.topic);
            if (has_slot_key) refuse_compaction("use send, and give each row its key");
            if (next.partition) {
                topics_.require_partition(next.topic, *next.partition);
                row.partition = static_cast<std::int32_t>(*next.partition);
            }
            writer_.send(row);
        } catch (...) {
            failure_ = std::current_exception();
            throw;
        }
    }
    void provide(std::string_view topic) {
        if (last_topic_ == topic) return;
        topics_.provide(topic);
        is_last_compacted_ = topics_.is_compacted(topic);
        last_topic_ = topic;
    }
    // For a message to the last topic that has the slot as its key.
    void refuse_compaction(std::string_view remedy) const {
        if (!is_last_compacted_) return;
        throw sink_error("the topic " + last_topic_.value_or("") +
                         " is compacted, so it would keep only the last message of " +
                         std::string(slot_) + ": " + std::string(remedy));
    }

    void send(std::string_view topic, const stream::dead_letter& letter) {
        provide(topic);
        refuse_compaction("set its cleanup.policy to delete");
        writer_.send(
            detail::kafka_dead_letter(topic, slot_, letter, writer_.size_limit(topic)).row());
    }

    static std::int64_t timestamp_of(const message& next) {
        if (!next.timestamp) return detail::kafka_writer::time_of_sending;
        if (*next.timestamp == stream::start_of_time) return detail::kafka_writer::no_timestamp;
        const std::int64_t milliseconds = next.timestamp->time_since_epoch().count();
        if (milliseconds < 0)
            throw sink_error("Kafka cannot write to the topic " + std::string(next.topic) + ": " +
                             detail::kafka_message_name(next.key) + " has the timestamp " +
                             std::to_string(milliseconds) + ", which is before 1970");
        return std::max<std::int64_t>(milliseconds, 1); // librdkafka would replace 0 with its clock
    }

    void rethrow() const {
        if (failure_) std::rethrow_exception(failure_);
    }

    detail::kafka_topics& topics_;
    detail::kafka_writer& writer_;
    std::string_view slot_;
    std::optional<std::string> last_topic_; ///< which is known to exist
    bool is_last_compacted_ = false;
    std::exception_ptr failure_;
};

} // namespace joinery::extras
