// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/source.hpp"
#include "../pushed_source.hpp"
#include "detail/kafka_pushed_topic.hpp"
#include "detail/kafka_user_client.hpp"
#include "kafka_source.hpp"

#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <memory>
#include <string>

// Needs librdkafka, 2.0 or newer (Debian: librdkafka-dev), and the library rdkafka.

namespace joinery::extras {

/// One topic of a librdkafka consumer that you poll yourself. It assigns and lists the partitions,
/// so the client must not subscribe. Several topics may share a client. With the C++ API, pass the
/// c_ptr() of the client and of each message.
///
/// It watches the topic with clients of its own, and so has the guarantees of a kafka_source. Give
/// each message that your client returns, errors too, unchanged to push() or skip() before the next
/// step. The client's poll returns early while records wait for a step.
///
/// Cost  records wait in batches, 50 ms apart unless they are large, and the record before each
///       batch is fetched again. `read_ahead` bounds them, with 1 MiB a partition at least.
class kafka_pushed_source : public pushed_source {
public:
    /// The source's own clients need the login in `options`. Throws std::invalid_argument unless
    /// your client has auto.offset.reset=error, enable.partition.eof=true, check.crcs=true and
    /// enable.auto.commit=false. Throws stream::source_failure if no broker describes the topic
    /// within ten seconds.
    kafka_pushed_source(rd_kafka_t* client, const std::string& topic, const std::string& brokers,
                        const kafka_source_options& options = {})
        : pushed_source([this] { return std::make_unique<detail::kafka_pushed_port>(topic_); },
                        first_count({client, topic})),
          name_(topic),
          topic_({client, topic}, partitions(), brokers, options) {}
    kafka_pushed_source(const kafka_pushed_source&) = delete;
    kafka_pushed_source& operator=(const kafka_pushed_source&) = delete;

    /// Copies a record, an error or the notice of an end. It returns false for a message that is
    /// not of this topic's partitions, which is yours to handle.
    bool push(const rd_kafka_message_t* polled) { return take(polled, false); }
    /// The same, but no handler gets the record.
    bool skip(const rd_kafka_message_t* polled) { return take(polled, true); }

private:
    static std::uint32_t first_count(const detail::kafka_user_client& client) {
        client.require_setting("auto.offset.reset", "error",
                               "the client skips removed records without a word");
        client.require_setting("enable.partition.eof", "true",
                               "nothing tells that the client has passed a marker");
        client.require_setting("check.crcs", "true", "a damaged record reaches the handler");
        client.require_setting("enable.auto.commit", "false",
                               "the group's offsets pass records whose output may still be lost");
        if (const std::uint32_t found = client.ask_partitions(10'000)) return found;
        throw stream::source_failure("cannot read the topic " + client.topic() +
                                     ": it does not exist, or no broker answers");
    }

    bool take(const rd_kafka_message_t* polled, bool is_left_out) {
        if (polled == nullptr || polled->rkt == nullptr || polled->partition < 0) return false;
        if (rd_kafka_topic_name(polled->rkt) != name_) return false;
        topic_.push(*polled, is_left_out);
        return true;
    }

    std::string name_;
    detail::kafka_pushed_topic topic_;
};

} // namespace joinery::extras
