// SPDX-License-Identifier: Apache-2.0
#pragma once

// What an extras::consumer is given, and what it hands out.

#include "../stream/job_rules.hpp"
#include "../stream/message.hpp"
#include "../stream/timestamp.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <variant>

namespace joinery::extras {

struct consumer_options {
    /// How far the records of one partition may be out of order.
    std::chrono::milliseconds delay{0};
    /// Once a partition is caught up, and has had no record for so long, the clock moves its
    /// watermark. 0: never.
    std::chrono::milliseconds idle{0};
    /// A record further past the clock is a dead letter.
    std::chrono::milliseconds ahead = std::chrono::hours(1);
    /// A partition continues behind records that were removed unread, with a dead letter.
    bool accept_loss = false;
    /// With which the source reads a new partition. Each keeps its rules for life.
    stream::job_rules rules = stream::job_rules::v0_6;
    /// An idle partition follows the event time of the other inputs, and not the clock. So an
    /// outage of all producers makes no record late, if they resume within `idle` of each other.
    /// A partition that was idle before can have late records from just before the outage.
    /// In a job without totals, it follows only the inputs of its key group.
    bool idle_follows_inputs = false;
    /// A watermark follows the earlier time of the last two records, so one outlier cannot move it.
    bool watermark_needs_two_records = false;
};

/// Where a topic's offsets are published for lag monitors. A recovery ignores them.
class consumer_group {
public:
    virtual ~consumer_group() = default;
    /// The offset of a partition's next record, if the group has one. It may wait. Throws
    /// stream::source_failure if it cannot tell.
    virtual std::optional<std::uint64_t> committed(std::uint32_t partition) = 0;
    /// Must not wait.
    virtual void commit(const std::map<std::uint32_t, std::uint64_t>& offsets) = 0;
    virtual std::optional<std::string> poll_warning() { return std::nullopt; }
};

namespace detail {
/// A consumer group whose name appears in messages.
class named_group : public consumer_group {
public:
    virtual std::string group_name() const = 0;
};
} // namespace detail

/// A message, with what the consumer knows of it. The views hold during the handler's call.
struct consumer_record : stream::message {
    std::uint32_t partition = 0;
    std::uint32_t group = 0; ///< the key group, for tables and the outbox
    stream::timestamp event_time = stream::start_of_time;
    /// It lies before the group's watermark, so timers after it may have fired.
    bool is_late = false;
};

enum class topic_start : std::uint8_t {
    beginning,
    end,  ///< after all committed records
    group ///< at the offsets of topic_options::group
};

struct topic_options {
    /// A record's event time. By default that is its timestamp. A record without one is never late.
    std::function<stream::timestamp(const stream::message&)> time_of = {};
    /// It gets the offsets of all whose output is delivered, and must outlive the consumer.
    consumer_group* group = nullptr;
    /// A new job begins at the group's offsets, and not at the beginning.
    bool starts_at_group = false;

    /// Where a topic begins that the job has never read, or from which timestamp on. A partition
    /// that is added to it later begins at its beginning.
    std::variant<topic_start, stream::timestamp> starts_at = topic_start::beginning;
    /// A start at a group that has no offset of the topic is an error, and not a warning.
    bool requires_group_offsets = false;

    /// The topic holds back no timer, however seldom it changes, and its records are never late.
    bool is_table = false;
    /// Records of other topics wait until this topic's server has confirmed its end. They then see
    /// every record that was acknowledged before them, for a round trip's latency.
    bool confirms_end = false;
    /// Gets the records with a null value, in place of the topic's handler. They bypass the format
    /// and time_of, so their event time is their timestamp.
    std::function<void(const consumer_record&)> on_tombstone = {};
};

struct broadcast_options {
    /// Records of other topics wait until this topic's server has confirmed its end. They then see
    /// every message that was committed before them, for a round trip's latency. That does not
    /// cover a message behind another producer's open transaction in its partition.
    bool confirms_end = false;
};

} // namespace joinery::extras
