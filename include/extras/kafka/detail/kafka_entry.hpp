// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/message.hpp"
#include "kafka_handle.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <librdkafka/rdkafka.h>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// A message or a fetch error, packed into a string: librdkafka needs hundreds of bytes for each.
/// The headers of a message are entries behind it.
struct kafka_entry {
    static constexpr std::int32_t unreadable = -1;
    static constexpr std::int32_t null_size = -1;

    struct fixed_part {
        std::uint64_t offset = 0;
        std::int64_t time = -1;
        rd_kafka_resp_err_t error = RD_KAFKA_RESP_ERR_NO_ERROR;
        std::int32_t headers = 0;  ///< how many, or `unreadable`
        std::int32_t key_size = 0; ///< each may be `null_size`
        std::int32_t value_size = 0;
    };
    fixed_part head;
    std::string_view key;
    std::string_view value; ///< of an error, its text

    static void pack(const rd_kafka_message_t& given, std::string& to, bool with_headers = true) {
        fixed_part made{static_cast<std::uint64_t>(given.offset), -1, given.err};
        if (given.err != RD_KAFKA_RESP_ERR_NO_ERROR)
            return append(to, made, {}, rd_kafka_message_errstr(&given));
        made.time = rd_kafka_message_timestamp(&given, nullptr);
        rd_kafka_headers_t* headers = nullptr;
        const auto error =
            with_headers ? rd_kafka_message_headers(&given, &headers) : RD_KAFKA_RESP_ERR__NOENT;
        if (error != RD_KAFKA_RESP_ERR_NO_ERROR)
            made.headers = error == RD_KAFKA_RESP_ERR__NOENT ? 0 : unreadable;
        else
            made.headers = static_cast<std::int32_t>(rd_kafka_header_cnt(headers));
        if (given.key == nullptr) made.key_size = null_size;
        if (given.payload == nullptr) made.value_size = null_size;
        append(to, made, kafka_bytes(given.key, given.key_len),
               kafka_bytes(given.payload, given.len));
        for (std::int32_t i = 0; i < made.headers; ++i) {
            const char* name = "";
            const void* bytes = nullptr;
            std::size_t size = 0;
            rd_kafka_header_get_all(headers, static_cast<std::size_t>(i), &name, &bytes, &size);
            append(to, fixed_part(), name, kafka_bytes(bytes, size));
        }
    }
    /// The first one. Precondition: there is one.
    explicit kafka_entry(std::string_view packed) {
        std::memcpy(&head, packed.data(), sizeof head);
        key = packed.substr(sizeof head, length(head.key_size));
        value = packed.substr(sizeof head + key.size(), length(head.value_size));
    }
    std::size_t size() const { return sizeof head + key.size() + value.size(); }

    /// Moves this record's headers from the front of `unread` to `headers`. The message refers to
    /// that vector, and to the packed bytes.
    stream::message take_message(std::string_view& unread,
                                 std::vector<stream::header>& headers) const {
        headers.clear();
        for (std::int32_t i = 0; i < head.headers; ++i) {
            const kafka_entry header(unread);
            unread.remove_prefix(header.size());
            headers.push_back({header.key, header.value});
        }
        stream::message record{head.offset, value, key};
        if (head.time >= 0)
            record.timestamp = stream::timestamp(std::chrono::milliseconds(head.time));
        if (head.headers == unreadable)
            record.problem = "the headers of the message cannot be read";
        record.headers = headers;
        record.has_null_key = head.key_size == null_size;
        record.has_null_value = head.value_size == null_size;
        return record;
    }

private:
    static std::size_t length(std::int32_t size) {
        return static_cast<std::size_t>((std::max)(size, 0));
    }
    static void append(std::string& to, fixed_part made, std::string_view name,
                       std::string_view bytes) {
        if (!name.empty()) made.key_size = static_cast<std::int32_t>(name.size());
        if (!bytes.empty()) made.value_size = static_cast<std::int32_t>(bytes.size());
        to.append(kafka_bytes(&made, sizeof made)).append(name).append(bytes);
    }
};

} // namespace joinery::extras::detail
