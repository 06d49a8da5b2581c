// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <utility>

namespace joinery::extras::detail {

/// Which log of a partition is read next: the one that the job prefers. Its times may never rise,
/// so the others share every 16th turn.
class log_turns {
public:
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
