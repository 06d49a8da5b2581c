// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/live_step.hpp"
#include "../../../stream/store.hpp"
#include "../../sink_error.hpp"
#include "kafka_handle.hpp"
#include "kafka_topics.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>

namespace joinery::extras::detail {

/// The keys of one slot. They have a partition to themselves, since an open transaction hides all
/// that follows it in its partition, and since a commit is acknowledged before it can be read.
///
/// State      an offset, and the last key that was committed before it.
/// Cost       one request if no other writer has been there; else a few fetches near the end.
class kafka_key_log {
    using clock = std::chrono::steady_clock;

public:
    /// `reader` is a consumer with isolation.level=read_committed.
    kafka_key_log(kafka_topics& topics, kafka_handle& reader, std::string name,
                  std::int32_t partition, std::chrono::milliseconds timeout)
        : topics_(topics),
          reader_(reader),
          name_(std::move(name)),
          partition_(partition),
          timeout_(timeout) {
        topics_.provide_compacted(name_, partition_);
        topic_ = reader_.topic(name_);
    }

    const std::string& topic() const { return name_; }
    std::int32_t partition() const { return partition_; }
    const stream::sink_key& key() const { return key_; }

    /// Reads all that was committed before the call, and awaits the marker of this process's last
    /// commit. False if a transaction is open, which may have been committed already.
    bool catch_up() {
        const std::int64_t end = topics_.ask_high_watermark(name_, partition_);
        if (end + 1 != next_) return read_to(end);
        if (is_stable(end, timeout_)) return true;
        // If the broker has lost that marker, an abort may take its place. Only the log can tell.
        key_.clear();
        next_ = 0;
        return false;
    }
    /// As catch_up(), up to an offset.
    bool read_to(std::int64_t end) {
        if (end < next_) fail("it ends before keys that were read: was the topic made anew?");
        if (end == next_) return true;
        if (!is_stable(end, marker_wait)) return false;
        const std::int64_t start = ask_offset(RD_KAFKA_OFFSET_BEGINNING);
        const std::int64_t least = (std::max)(start, next_);
        std::optional<stream::sink_key> last;
        std::int64_t reached = end;
        for (std::int64_t span = 16, from = end; !last && from > least; span *= 16) {
            from = (std::max)(least, end - span);
            reached = scan(from, end, last);
        }
        if (!last && start > next_) throw sink_error("the keys in " + place() + " were deleted");
        if (last) key_ = std::move(*last);
        next_ = reached;
        return true;
    }

    /// This process has committed `key` at `offset`. The marker of its transaction follows it.
    void committed(stream::sink_key key, std::int64_t offset) {
        key_ = std::move(key);
        next_ = offset + 2;
    }

    [[noreturn]] void fail(const std::string& why) const {
        throw stream::store_failure("Kafka cannot read the key in " + place() + ": " + why);
    }

private:
    // For another writer's marker. One thread serves all slots, so it waits once for a transaction.
    static constexpr std::chrono::milliseconds marker_wait{500};

    struct fetching {
        rd_kafka_topic_t* topic;
        std::int32_t partition;
        ~fetching() { rd_kafka_consume_stop(topic, partition); }
    };

    std::string place() const {
        return "partition " + std::to_string(partition_) + " of the topic " + name_;
    }

    std::int64_t ask_offset(std::int64_t which) {
        return topics_.ask_offsets(reader_, name_, {&partition_, 1}, which).front();
    }

    // Whether all transactions before `end` are decided.
    bool is_stable(std::int64_t end, std::chrono::milliseconds patience) {
        // The reader may not have heard of the partition yet.
        if (const auto error = reader_.ask_layout(topic_.get(), timeout_).error)
            kafka_throw(reader_, error, "read " + place());
        for (const auto until = clock::now() + patience;;) {
            const std::int64_t stable = ask_offset(RD_KAFKA_OFFSET_END);
            if (stable >= end) return true;
            if (clock::now() >= until) held_at_ = stable;
            if (held_at_ == stable) return false;
            std::this_thread::sleep_for(std::chrono::milliseconds(5));
        }
    }

    // Returns the offset up to which it has read, `end` or more.
    std::int64_t scan(std::int64_t from, std::int64_t end, std::optional<stream::sink_key>& last) {
        if (rd_kafka_consume_start(topic_.get(), partition_, from) != 0)
            kafka_throw(reader_, rd_kafka_last_error(), "read " + place());
        const fetching open{topic_.get(), partition_};
        while (from < end) {
            const kafka_message found(
                rd_kafka_consume(open.topic, open.partition, kafka_timeout(timeout_)));
            if (!found) kafka_throw(reader_, rd_kafka_last_error(), "read " + place());
            if (found->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
                from = found->offset;
                continue;
            }
            if (found->err != RD_KAFKA_RESP_ERR_NO_ERROR)
                kafka_throw(reader_, found->err, "read " + place(),
                            rd_kafka_message_errstr(found.get()));
            const auto bytes = std::as_bytes(std::span(kafka_bytes(found->payload, found->len)));
            last.emplace(bytes.begin(), bytes.end());
            from = found->offset + 1;
        }
        return from;
    }

    kafka_topics& topics_;
    kafka_handle& reader_;
    std::string name_;
    std::int32_t partition_;
    kafka_topic topic_;
    std::chrono::milliseconds timeout_;
    stream::sink_key key_;
    std::int64_t next_ = 0;
    std::int64_t held_at_ = -1; ///< where a transaction has stayed open
};

} // namespace joinery::extras::detail
