// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

namespace joinery::extras::detail {

/// Which log of a partition is read next: the one that the job prefers. Its times may never rise,
/// so the others share every 16th turn.
class log_turns {
public:
    /// A poll at a multiple of this offset reads the clock and may choose another file.
    static constexpr std::uint64_t poll_records = 64;

    /// Shortens a block to end at the last such offset in it, and within its turn.
    static std::size_t block_size(std::uint64_t offset, std::size_t most) {
        const std::uint64_t end = (offset + most) / poll_records * poll_records;
        if (end < offset) return most;
        return static_cast<std::size_t>((std::min)(end - offset, (0 - offset) % turn_records));
    }

    void prefer(std::uint64_t log) { preferred_ = log; }

    /// The log for the record at an offset, or 0 for any. unread() returns those with records.
    template <class Unread>
    std::uint64_t at(std::uint64_t offset, Unread unread) {
        const std::uint64_t turn = 1 + offset / turn_records;
        if (preferred_ == 0 || turn % shared_every != 0) return preferred_;
        if (std::exchange(shared_turn_, turn) == turn) return other_;
        std::set<std::uint64_t> others = unread();
        others.erase(preferred_);
        const auto next = others.upper_bound(other_);
        if (!others.empty()) other_ = next == others.end() ? *others.begin() : *next;
        return other_;
    }

private:
    static constexpr std::uint64_t turn_records = 4096;
    static constexpr std::uint64_t shared_every = 16;

    std::uint64_t preferred_ = 0;
    std::uint64_t shared_turn_ = 0; ///< the last one
    std::uint64_t other_ = 0;       ///< the log that had it
};

} // namespace joinery::extras::detail
