// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <poll.h>

namespace joinery::extras::detail {

/// An error code beside those of errno. ETIMEDOUT means that the connection is lost; this does not.
inline constexpr int deadline_passed = -1;

inline bool is_transient_errno(int error) { return error == EAGAIN || error == EINTR; }

/// The timeout for one call of poll, at most a minute. 0: the deadline has passed.
inline int milliseconds_to(std::chrono::steady_clock::time_point end) {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(end - std::chrono::steady_clock::now());
    return static_cast<int>(std::clamp<std::int64_t>(left.count(), 0, 60'000));
}

/// Waits for events of poll, also across signals. Returns 0, an errno or deadline_passed.
inline int wait_ready(int descriptor, short events, std::chrono::steady_clock::time_point end) {
    pollfd watched{descriptor, events, 0};
    while (const int left = milliseconds_to(end)) {
        const int ready = ::poll(&watched, 1, left);
        if (ready > 0) return 0;
        if (ready < 0 && !is_transient_errno(errno)) return errno;
    }
    return deadline_passed;
}

/// Whether a read would return at once, with data, the end of the stream or an error.
inline bool is_readable(int descriptor) {
    pollfd watched{descriptor, POLLIN, 0};
    return ::poll(&watched, 1, 0) > 0;
}

} // namespace joinery::extras::detail
