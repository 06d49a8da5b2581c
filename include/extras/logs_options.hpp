// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace joinery::extras {

/// What the numbers in names such as a.log.1 and a.log.2 mean.
enum class log_numbering {
    detect,          ///< as logrotate's, unless all files have one and their times rise with it
    higher_is_older, ///< as logrotate's
    higher_is_newer
};

/// Which files can be copies of each other, so that what they have in common counts once.
enum class log_copies : std::uint8_t {
    detect,     ///< those of one log, and those whose paths suggest it: old/a.log.1, a.log.bak
    within_log, ///< only those of one log
    anywhere    ///< all of a pattern
};

struct logs_options {
    /// The files no longer change: a partition ends with their last record.
    bool complete = false;
    /// Bytes. A longer record is a bad one. All workers need the same value.
    std::size_t max_line = std::size_t{1} << 20;
    /// How often a partition lists its files; less often if there are hundreds. 0: at each poll.
    std::chrono::milliseconds rescan{25};
    /// How long a rotated file must stay unchanged until its last line needs no line end, how long
    /// a replay waits for a missing file, and how long text may take to replace zero bytes.
    std::chrono::milliseconds settle{5'000};
    /// How long a file must be missing until its bookmark is dropped.
    std::chrono::milliseconds forget_after{60'000};
    /// With `complete`: each log is sorted by time, so windows are sealed while it is read.
    bool in_order = false;
    log_numbering numbering = log_numbering::detect;
    /// Whether files in one folder whose names differ only in numbers, as app-1.log and app-2.log,
    /// are one log. Unset: they are not, with a warning.
    std::optional<bool> numbers_rotate = {};
    /// A job that 0.3 or 0.4 began takes `detect` for `anywhere`.
    log_copies copies = log_copies::detect;
    /// Zero bytes behind the first line of a file are part of their line, as padding is. Otherwise
    /// they are taken for the trace of a crash. A job must keep the value with which it began.
    bool zeros_are_text = false;
    /// With `complete`: leave out, with a warning, an archive other than gzip and a symbolic link
    /// to a file that the pattern lacks. Otherwise a poll throws.
    bool skips_unreadable = false;
    /// Of all files, by a name that `iconv -l` lists. A line that does not decode is a bad record.
    std::string_view encoding = "UTF-8";
};

} // namespace joinery::extras
