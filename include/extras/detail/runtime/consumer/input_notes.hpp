// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/timestamp.hpp"

#include <boost/hana/define_struct.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

namespace joinery::extras::detail {

/// An event time in a table, in milliseconds since 1970.
using stored_time = std::optional<std::int64_t>;

inline stored_time to_stored(std::optional<stream::timestamp> time) {
    return time ? stored_time(time->time_since_epoch().count()) : std::nullopt;
}
inline std::optional<stream::timestamp> from_stored(stored_time time) {
    if (!time) return std::nullopt;
    return stream::timestamp(std::chrono::milliseconds(*time));
}

/// What a checkpoint has of an input beside its position and its watermark. The notes hold only
/// while the position is at `offset`, since a seek and checkpoints of 0.7 leave them as they were.
/// input_time explains the times, and input_start the two fields `start_*`.
struct input_notes {
    using times_by_log = std::map<std::uint64_t, std::int64_t>;
    BOOST_HANA_DEFINE_STRUCT(input_notes, (std::uint64_t, offset), (times_by_log, previous),
                             (std::int64_t, quiet_ms), (stored_time, candidate),
                             (std::int64_t, candidate_ms), (stored_time, last_progress),
                             (stored_time, start_time), (std::uint64_t, start_limit));
    bool operator==(const input_notes&) const = default;

    // The producer's lag is an entry of `previous`, since workers of 0.9 refuse a further field.
    // The other entries are theirs, by the ids of logs.
    static constexpr std::uint64_t lag_key = 1;
    std::chrono::milliseconds lag() const {
        return std::chrono::milliseconds(previous.contains(lag_key) ? previous.at(lag_key) : 0);
    }
    void set_lag(std::chrono::milliseconds lag) { previous[lag_key] = lag.count(); }
};

/// Where an input without a position begins.
struct input_start {
    std::uint64_t offset = 0;
    /// A server's search by time may end too early, at the marker of a transaction. So the input
    /// skips records until it finds one of this time, or reaches the limit.
    std::optional<stream::timestamp> time = {};
    std::uint64_t limit = 0; ///< the partition's end at the time of the search
};

} // namespace joinery::extras::detail
