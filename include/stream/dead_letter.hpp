// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "timestamp.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream {

enum class dead_reason : std::uint8_t {
    bad,    ///< the source could not read the record, or the job threw
    late,   ///< its pane was sealed in its own partition
    future, ///< its time is more than `ahead` past the clock
    lost    ///< accept_loss has passed over a range of offsets
};
inline constexpr std::size_t dead_reasons = 4;

constexpr std::string_view name_of(dead_reason why) {
    constexpr std::string_view names[dead_reasons] = {"bad", "late", "future", "lost"};
    return names[static_cast<std::size_t>(why)];
}

/// A record that a live job has not counted. The sink stores it with its step, exactly once.
struct dead_letter {
    dead_reason reason = dead_reason::bad;
    std::uint32_t partition = 0;
    std::uint64_t offset = 0;
    std::string place = {};  ///< a file and a position in it, if the source can tell
    std::string detail = {}; ///< what the job threw, or the range that was lost
    std::string bytes = {};  ///< of the record: any bytes, not always text

    // A consumer also keeps the rest of the record.
    std::optional<std::string> key = {}; ///< nothing for a null key
    std::vector<std::pair<std::string, std::string>> headers = {};
    std::optional<stream::timestamp> timestamp = {};

    /// Ignores `key`, `headers` and `timestamp`, which not every sink or worker keeps.
    friend bool operator==(const dead_letter& a, const dead_letter& b) noexcept {
        return a.reason == b.reason && a.partition == b.partition && a.offset == b.offset &&
               a.place == b.place && a.detail == b.detail && a.bytes == b.bytes;
    }
};

namespace detail {

/// The details of a dead letter are its record's key, headers and timestamp.
inline bool has_details(const dead_letter& letter) {
    return letter.key || !letter.headers.empty() || letter.timestamp;
}

} // namespace detail

} // namespace joinery::stream
