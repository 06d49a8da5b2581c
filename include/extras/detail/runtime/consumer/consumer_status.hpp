// SPDX-License-Identifier: Apache-2.0
#pragma once

// What a consumer shows on /status and /metrics.

#include "../../../../stream/dead_letter.hpp"
#include "../../../../stream/timestamp.hpp"
#include "../shared/processor_problem.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace joinery::extras::detail {

/// What one process has done with one input, replays included.
struct input_counts {
    std::uint64_t records = 0; ///< that a handler has got
    std::array<std::uint64_t, stream::dead_reasons> dead_letters = {};
};

struct input_status {
    std::string topic;
    std::uint32_t partition = 0;
    input_counts counts;
    bool is_stopped = false;
    std::uint64_t offset = 0;                        ///< of the next record
    std::optional<std::uint64_t> lag = {};           ///< if the source knows its end
    std::optional<stream::timestamp> watermark = {}; ///< a table has none
};

/// The running total, or a group's part of a window.
struct totals_size {
    std::string name = {};
    std::size_t bytes = 0, limit = 0;
};

struct consumer_status {
    std::vector<input_status> inputs; ///< that this worker reads
    std::vector<processor_problem> problems;
    std::size_t undelivered_bytes = 0;
    std::optional<totals_size> totals; ///< the largest
};

} // namespace joinery::extras::detail
