// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace joinery::extras::detail {

/// Keeps the summary of job-wide windows and totals small enough for the checkpointer's head.
///
/// Invariant  the windows of all groups have about 1 MiB in each epoch, or are a single one.
class summary_budget {
public:
    summary_budget() = default;
    /// `groups` is the number of key groups with inputs, which are the first ones.
    summary_budget(std::size_t kept_checkpoints, std::uint32_t groups)
        : groups_((std::max)(groups, 1U)),
          max_bytes_(head_bytes / (kept_checkpoints + savepoints) / 2),
          share_((std::min)(epoch_bytes, max_bytes_) / groups_ + 1) {}

    /// The limit for one group's part of a window, and for the running total of all groups.
    std::size_t max_bytes() const { return max_bytes_; }

    /// Whether a group that has sent `sent` bytes in this epoch may add a window of this size.
    /// Groups whose windows exceed their share take turns.
    bool admits(std::uint32_t group, std::uint64_t epoch, std::size_t sent,
                std::size_t size) const {
        if (sent != 0) return sent + size <= share_;
        const std::size_t shares = (size + share_ - 1) / share_;
        const std::size_t period = (std::min)(std::bit_ceil(shares), groups_);
        return (epoch + group) % period == 0;
    }

private:
    /// The head has the summary of each checkpoint that it keeps. Half of a summary is for windows,
    /// and half for the total.
    static constexpr std::size_t head_bytes = std::size_t{16} << 20U;
    static constexpr std::size_t savepoints = 2; ///< for which room is left
    static constexpr std::size_t epoch_bytes = std::size_t{1} << 20U;

    std::size_t groups_ = 1;
    std::size_t max_bytes_ = 0;
    std::size_t share_ = 1; ///< of one group in one epoch
};

} // namespace joinery::extras::detail
