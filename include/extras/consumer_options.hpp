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
    /// Once a partition is caught up, and has had no record for so long, its watermark follows the
    /// other inputs. With one stream and no totals it follows the clock. 0: never.
    std::chrono::milliseconds idle{0};
    /// A record further past the clock is a dead letter.
    std::chrono::milliseconds ahead = std::chrono::hours(1);
    /// A partition continues behind records that were removed unread, with a dead letter.
    bool accept_loss = false;
    /// With which a new job reads its sources, for life, and any job its broadcast topics.
    stream::job_rules rules = stream::job_rules::v1_0;
    /// An idle partition follows the clock in any job. Windows then close while all inputs are
    /// quiet, but the records of a producer that lags by more than `idle` are late.
    bool idle_follows_clock = false;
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
    group ///< at the offsets of topic_options::group, which must have some
};

struct topic_options {
    /// A record's event time. By default that is its timestamp. A record without one is never late.
    std::function<stream::timestamp(const stream::message&)> time_of = {};
    /// It gets the offsets of all whose output is delivered, and must outlive the consumer.
    consumer_group* group = nullptr;

    /// Where a topic begins that the job has never read, or from which timestamp on. A partition
    /// that is added to it later begins at its beginning.
    std::variant<topic_start, stream::timestamp> starts_at = topic_start::beginning;

    /// The topic holds back no timer, however seldom it changes, and its records are never late.
    bool is_table = false;
    /// Gets the records with a null value, in place of the topic's handler. They bypass the format
    /// and time_of, so their event time is their timestamp. A table in a format must have it.
    std::function<void(const consumer_record&)> on_tombstone = {};
};

} // namespace joinery::extras
