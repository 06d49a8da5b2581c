// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>

namespace joinery::stream {

/// Event time and wall-clock time: milliseconds since 1970 in UTC.
using timestamp = std::chrono::sys_time<std::chrono::milliseconds>;

/// The watermark of a partition before its first record, and after the end of its input. Sums of
/// these and the length of a window do not overflow.
inline constexpr timestamp start_of_time{std::chrono::milliseconds(-(1LL << 60))};
inline constexpr timestamp end_of_time{std::chrono::milliseconds(1LL << 60)};

} // namespace joinery::stream
