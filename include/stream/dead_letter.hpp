// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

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
    std::string place;  ///< a file and a position in it, if the source can tell
    std::string detail; ///< what the job threw, or the range that was lost
    std::string bytes;  ///< of the record: any bytes, not always text

    friend bool operator==(const dead_letter&, const dead_letter&) = default;
};

} // namespace joinery::stream
