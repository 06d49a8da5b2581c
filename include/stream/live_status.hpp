// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dead_letter.hpp"
#include "job_wait.hpp"
#include "timestamp.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

namespace joinery::stream {

/// What a live job shows besides its partition_statuses.
struct live_status {
    struct partition {
        std::optional<timestamp> watermark; ///< end_of_time once its input has ended
        std::array<std::uint64_t, dead_reasons> dead_letters{}; ///< in the sink, by dead_reason
        bool holds_window = false; ///< others have sealed a pane that it has not
    };

    bool has_windows = false;
    std::optional<timestamp> emitted; ///< all windows that end by then are in the sink
    std::vector<partition> partitions;
    std::vector<job_wait> waits = {}; ///< of this worker, also in a job that is not live
    /// The records of all partitions and runs that are no dead letters. It is known once the worker
    /// is_quiet(), if the sink has answered and the job does not have the rules of 0.3.
    std::optional<std::uint64_t> counted = {};
};

} // namespace joinery::stream
