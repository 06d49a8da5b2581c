// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../causal_context.hpp"
#include "../shared/footprint.hpp"

#include <cstdint>

namespace joinery::crdt::detail {

/// The dots that a causal value has seen, and how many of them are live: see crdt::footprint.
struct dot_balance {
    const causal_context& seen;
    std::uint64_t live;

    gauge footprint(replica_id self) const { return {seen.last(self), live, seen.tally()}; }

    /// The delta has all new dots of `self`, and enough live and cancelled ones for the rest.
    bool explains(const gauge& earlier, const dot_balance& delta, replica_id self) const {
        const std::uint64_t last = seen.last(self);
        bool has_new = last == earlier[0];
        delta.seen.for_each_in(self, last, last, [&](const causal_context::interval& run) {
            has_new = has_new || run.first <= earlier[0] + 1;
        });
        const std::uint64_t gained = seen.tally() - earlier[2];
        if (gained == 0 && delta.live != 0 && delta.seen.last(self) > last)
            return false; // of a copy
        if (gained > delta.seen.size()) return false;
        const std::uint64_t if_all_stayed = earlier[1] + gained;
        const std::uint64_t gone = if_all_stayed > live ? if_all_stayed - live : 0;
        return has_new && live <= earlier[1] + delta.live && gone <= delta.seen.size() - delta.live;
    }
};

} // namespace joinery::crdt::detail
