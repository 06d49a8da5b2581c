// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <limits>
#include <numeric>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// The start and the end of a window, in milliseconds since 1970.
using window_key = std::pair<std::int64_t, std::int64_t>;

inline std::string window_name(std::int64_t start) {
    return "the window that starts at " + std::to_string(start) + " ms since 1970";
}

/// The sizes of a program's tumbling windows, in milliseconds.
///
/// Invariant  the boundary is a multiple of both sizes, so each time is in exactly one window.
struct window_sizes {
    std::int64_t size = 0;   ///< 0 without windows
    std::int64_t former = 0; ///< of the windows before the boundary
    std::int64_t boundary = (std::numeric_limits<std::int64_t>::min)();

    static std::int64_t round_down(std::int64_t time, std::int64_t step) {
        const std::int64_t rest = time % step;
        return time - (rest < 0 ? rest + step : rest);
    }

    void set_former(std::int64_t former_size, std::int64_t from) {
        former = former_size;
        boundary = -round_down(-from, std::lcm(former, size));
    }
    /// Precondition: there are windows.
    window_key window_at(std::int64_t time) const {
        const std::int64_t step = time < boundary ? former : size;
        const std::int64_t start = round_down(time, step);
        return {start, start + step};
    }

    // These throw std::runtime_error if what the job has stored does not fit.
    void check(std::int64_t stored_size) const {
        if (stored_size == size || stored_size == former) return;
        const std::string stored = std::to_string(stored_size) + " ms";
        throw std::runtime_error("consumer: the job has windows of " + stored +
                                 ", and this program of " + std::to_string(size) +
                                 " ms; that needs resize_windows, with the former size " + stored);
    }
    void check_former_end(std::int64_t end) const {
        if (end <= boundary) return;
        throw std::runtime_error("consumer: resize_windows needs a later time, at least " +
                                 std::to_string(end) +
                                 " ms since 1970, where the last window of the former size ends");
    }
};

} // namespace joinery::extras::detail
