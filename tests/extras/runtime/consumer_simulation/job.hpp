// SPDX-License-Identifier: Apache-2.0
#pragma once

// The job joins clicks with profiles, and ends a user's session with a timer. Each call of a
// handler emits a row, so the sink shows what was handled, and in which order. The newer program
// also reads the topic "audit" from its end, and its rows have one more field. Either may also
// have aggregates; see aggregating_program.hpp.

#include "topics.hpp"
#include "totals.hpp"

#include <extras/consumer_options.hpp>

#include <boost/hana/define_struct.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

namespace consumer_simulation {

inline constexpr millis session_gap = 700ms;
inline constexpr millis tick_period = 2s; ///< of `every`
inline constexpr std::size_t users = 4;

/// What a row comes from. The first three are topics.
enum origin : std::uint8_t { profiles, clicks, audit, timer, window, reminder, tick };
inline constexpr std::array<origin, 3> all_topics{profiles, clicks, audit};

using input_id = std::pair<origin, std::uint32_t>; ///< a topic and a partition

inline constexpr std::size_t rate_partitions = 2;
using rate_offsets = std::array<std::uint64_t, rate_partitions>; ///< how far a worker has read

/// What a program with aggregates adds to a call. `reminder` is the time of a timer that it sets.
struct aggregated_call {
    BOOST_HANA_DEFINE_STRUCT(aggregated_call, (bool, is_in_window),
                             (std::optional<std::int64_t>, reminder), (rate_offsets, rates),
                             (bool, is_by_canary));
    friend bool operator==(const aggregated_call&, const aggregated_call&) = default;
};
/// `time` is the event time, or that of the timer or window. `clock` is that of the call.
struct call {
    BOOST_HANA_DEFINE_STRUCT(call, (std::uint8_t, source), (std::uint64_t, offset),
                             (std::int64_t, time), (std::string, key), (std::string, profile),
                             (std::uint64_t, count), (bool, is_late), (std::uint64_t, epoch),
                             (std::int64_t, clock), (std::optional<aggregated_call>, aggregated),
                             (std::optional<plain_totals>, totals));
    friend bool operator==(const call&, const call&) = default;
};
struct older_row {
    BOOST_HANA_DEFINE_STRUCT(older_row, (call, result));
};
struct newer_row {
    BOOST_HANA_DEFINE_STRUCT(newer_row, (call, result), (std::string, version));
};

/// All that lies around the workers, except the sink.
struct job {
    std::array<topic, 3> topics{
        {{.name = "profiles", .is_compacted = true}, {"clicks"}, {"audit"}}};
    /// Workers see it at such different times that a key group could move to one that lags.
    topic rates{
        .name = "rates", .partitions = std::deque<partition_log>(rate_partitions), .staleness = 1s};
    extras::consumer_options timing;
    millis window_size = 1s;
    /// The room that the consumer takes the head to have for a summary, if not the usual.
    std::optional<std::size_t> summary_bytes;
    bool has_table = false;           ///< the option is_table for the profiles
    std::size_t first_partitions = 0; ///< further ones were added while the job ran

    millis copy_time{0}; ///< to play one run of a journal into a copy

    // Faults of the handlers.
    millis call_time{0};
    bool throws_once = false;
    std::optional<std::pair<input_id, std::uint64_t>> poison;
    std::optional<std::int64_t> outlier_time; ///< of a click

    /// By partition, the least offset of "audit" that a handler has got, committed or not.
    std::map<std::uint32_t, std::uint64_t> first_audited;

    partition_log& log_of(input_id input) { return topics[input.first].partitions[input.second]; }
    std::string name_of(input_id input) const {
        return topics[input.first].name + '/' + std::to_string(input.second);
    }
    std::vector<input_id> inputs() const {
        std::vector<input_id> all;
        for (const origin each : all_topics)
            for (std::uint32_t p = 0; p < topics[each].partitions.size(); ++p)
                all.emplace_back(each, p);
        return all;
    }
    bool is_table(origin source) const {
        return source == audit || (source == profiles && has_table);
    }
    /// Whether this stream's watermark can have reached `time` by now.
    bool may_have_passed(input_id input, std::int64_t time, millis now) {
        const millis needed = millis(time) + timing.delay;
        if (topics[input.first].is_complete) return true;
        if (timing.idle != 0ms && start_of_run + now - timing.idle >= needed) return true;
        return std::ranges::any_of(log_of(input).entries, [&](const log_entry& each) {
            return each.is_record && millis(each.time) >= needed;
        });
    }
};

/// The handler throws bad_field for a click with this value, after it has changed all it can.
inline constexpr std::string_view malformed = "malformed";
/// The handler rejects such a record, after it has emitted its row.
inline bool is_bad(std::int64_t time) { return time % 50 == 0; }

} // namespace consumer_simulation
