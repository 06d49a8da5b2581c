// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../causal_context.hpp"

#include <algorithm>
#include <cstdint>

namespace joinery::crdt::detail {

/// Names dots anew: those of `from` beyond its first `known` become the first ones of `to`.
struct moved_dots {
    replica_id from;
    replica_id to;
    std::uint64_t known = 0;

    dot operator()(const dot& d) const {
        return d.replica == from && d.counter > known ? dot{to, d.counter - known} : d;
    }
    causal_context operator()(const causal_context& context) const {
        causal_context moved;
        for (const auto& i : context.intervals()) {
            if (i.replica != from || i.last <= known) {
                moved.add(i);
                continue;
            }
            if (i.first <= known) moved.add(causal_context::interval{from, i.first, known});
            moved.add(causal_context::interval{to, (std::max)(i.first, known + 1) - known,
                                               i.last - known});
        }
        return moved;
    }
};

} // namespace joinery::crdt::detail
