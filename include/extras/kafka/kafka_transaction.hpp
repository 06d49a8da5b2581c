// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/hex.hpp"
#include "../../stream/dead_letter.hpp"
#include "../../stream/message.hpp"
#include "../detail/connectors/sink/value.hpp"
#include "../detail/system/json_text.hpp"
#include "detail/kafka_topics.hpp"
#include "detail/kafka_writer.hpp"

#include <cmath>
#include <cstddef>
#include <exception>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace joinery::extras {

class kafka_sink;

/// What the rows of a step are written to by a kafka_sink. A topic that is missing is created with
/// the broker's defaults.
///
/// Invariant  once a row has failed, the step fails, also if the program catches the error.
class kafka_transaction {
public:
    /// Any bytes, or std::nullopt for Kafka's null.
    using bytes = std::optional<std::string_view>;

    kafka_transaction(const kafka_transaction&) = delete;
    kafka_transaction& operator=(const kafka_transaction&) = delete;

    /// Adds a message. Its key chooses the partition, as in the Java client.
    void send(std::string_view topic, bytes key, bytes value,
              std::span<const stream::header> headers = {}) {
        rethrow();
        try {
            topics_.provide(topic);
            writer_.send({topic, key, value, headers});
        } catch (...) {
            failure_ = std::current_exception();
            throw;
        }
    }
    void send(std::string_view topic, bytes key, bytes value,
              std::initializer_list<stream::header> headers) {
        send(topic, key, value, std::span(headers.begin(), headers.size()));
    }

    /// Adds a message with the values as a JSON array. Its key is the slot, such as "shard-0", so
    /// the rows of a slot stay in order; a compacted topic needs send().
    template <class... Values>
        requires(sizeof...(Values) > 0)
    void insert(std::string_view topic, const Values&... values) {
        std::string row;
        for (const detail::sink_value& each : detail::values_of(values...))
            row += (row.empty() ? '[' : ',') + json(each);
        send(topic, slot_, row + ']');
    }

private:
    friend kafka_sink;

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

    // Kafka takes a megabyte by default, and a record that is too long for it must not end the job.
    void send(std::string_view topic, const stream::dead_letter& letter) {
        constexpr std::size_t most_bytes = std::size_t{512} * 1024;
        constexpr std::size_t most_text = std::size_t{16} * 1024;
        send(topic, slot_, std::string_view(letter.bytes).substr(0, most_bytes),
             {{"reason", name_of(letter.reason)},
              {"partition", std::to_string(letter.partition)},
              {"offset", std::to_string(letter.offset)},
              {"place", std::string_view(letter.place).substr(0, most_text)},
              {"detail", std::string_view(letter.detail).substr(0, most_text)},
              {"size", std::to_string(letter.bytes.size())}});
    }

    void rethrow() const {
        if (failure_) std::rethrow_exception(failure_);
    }

    detail::kafka_topics& topics_;
    detail::kafka_writer& writer_;
    std::string_view slot_;
    std::exception_ptr failure_;
};

} // namespace joinery::extras
