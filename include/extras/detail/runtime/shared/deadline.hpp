// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <chrono>

namespace joinery::extras::detail {

/// Now plus a timeout, which may be duration::max().
inline std::chrono::steady_clock::time_point deadline_in(std::chrono::duration<double> timeout) {
    using clock = std::chrono::steady_clock;
    const decltype(timeout) longest = std::chrono::hours(24 * 365 * 100);
    return clock::now() +
           std::chrono::ceil<clock::duration>(std::clamp(timeout, timeout.zero(), longest));
}

} // namespace joinery::extras::detail
