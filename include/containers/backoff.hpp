// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <utility>

namespace joinery::containers {

/// The delays of an exponential backoff. It has no clock: the caller adds jitter, and waits.
template <class Duration>
class backoff {
public:
    constexpr backoff(Duration first, Duration limit)
        : first_(first), limit_(limit), next_(first) {}

    /// `first`, then twice the previous delay, up to `limit`.
    constexpr Duration next() { return std::exchange(next_, (std::min)(2 * next_, limit_)); }
    constexpr void reset() { next_ = first_; }

private:
    Duration first_;
    Duration limit_;
    Duration next_;
};

} // namespace joinery::containers
