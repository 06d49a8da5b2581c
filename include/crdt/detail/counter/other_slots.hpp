// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "counts.hpp"

#include <cstddef>
#include <cstdint>

namespace joinery::crdt::detail {

/// All slots of a counter but the writer's, as two numbers of a gauge: see crdt::footprint.
///
/// Cost       O(1). Every update pays it, so of more than max_summed slots only the number counts.
struct other_slots {
    static constexpr std::size_t max_summed = 128;

    std::uint64_t count = 0;
    std::uint64_t sum = 0; ///< may wrap

    /// `mine` is the writer's slot, or bottom if it has none.
    template <class Slots, class Count>
    other_slots(const Slots& all, const Count& mine)
        : count(all.size() - (mine == Count{} ? 0 : 1)) {
        if (count == 0 || count > max_summed) return;
        all.for_stretches([this](const auto*, const Count* counts, std::size_t n) {
            for (std::size_t i = 0; i < n; ++i) sum += total(counts[i]);
        });
        sum -= total(mine);
    }

    /// Whether a delta can have made these slots of ones that had that count and sum.
    bool follow_from(std::uint64_t old_count, std::uint64_t old_sum,
                     const other_slots& delta) const {
        if (delta.count == 0) return count == old_count && sum == old_sum;
        return old_count <= count && count <= old_count + delta.count;
    }

private:
    static std::uint64_t total(std::uint64_t slot) { return slot; }
    static std::uint64_t total(const count_pair& slot) { return slot.up + slot.down; }
};

} // namespace joinery::crdt::detail
