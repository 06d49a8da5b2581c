// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>

namespace joinery::extras {

/// What the numbers in names such as a.log.1 and a.log.2 mean.
enum class log_numbering {
    detect,          ///< as logrotate's, unless all files have one and their times rise with it
    higher_is_older, ///< as logrotate's
    higher_is_newer
};

struct logs_options {
    /// The files no longer change: a partition ends with their last record.
    bool complete = false;
    /// Bytes. A longer record is a bad one. All workers need the same value.
    std::size_t max_line = std::size_t{1} << 20;
    /// How often a partition lists its files; less often if there are hundreds. 0: at each poll.
    std::chrono::milliseconds rescan{25};
    /// How long a rotated file must stay unchanged until its last line needs no line end, and how
    /// long a replay waits for a missing file.
    std::chrono::milliseconds settle{5'000};
    /// How long a file must be missing until its bookmark is dropped.
    std::chrono::milliseconds forget_after{60'000};
    /// With `complete`: each log is sorted by time, so windows are sealed while it is read.
    bool in_order = false;
    log_numbering numbering = log_numbering::detect;
};

} // namespace joinery::extras
