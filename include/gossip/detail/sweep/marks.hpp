// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../merger.hpp"
#include "sweep_message.hpp"

#include <algorithm>
#include <cstdint>
#include <vector>

// A mark is a run of items whose whole effect is in the state of a sweep's server at the cut.

namespace joinery::gossip::detail {

inline std::vector<item_range> own_marks(turn with) {
    auto marks = with.dissemination.relay.whole_runs(sweep_limits::marks - 1, with.peers.self);
    if (const std::uint64_t last = with.dissemination.next_sequence - 1; last != 0)
        marks.push_back({with.peers.self, 1, last});
    return marks;
}

/// The sweep is going to bring these items' effect, so they are not pulled meanwhile (rule B5).
inline void skip_marks(turn with, const std::vector<item_range>& marks) {
    for (const item_range& each : marks) {
        with.dissemination.relay.skip_upto({each.origin, each.hi});
        with.dissemination.pulls.cancel({each.origin, 0, each.hi});
    }
}

/// The sweep has ended, so these items count as received (rule B4).
///
/// A false mark would silence the future items of its origin. So the server is believed about
/// another origin only as far as a third member or this one has such an item.
inline void confirm_marks(turn with, const member& server, const std::vector<item_range>& marks,
                          bool are_whole) {
    dissemination& items = with.dissemination;
    for (item_range each : marks) {
        if (each.origin != server.known.id) {
            const std::uint64_t known =
                (std::max)(items.relay.last_held(each.origin),
                           items.holdings.last_of(each.origin, server.number));
            each.hi = known > dissemination::max_sequence ? 0 : (std::min)(each.hi, known);
        }
        if (each.origin == with.peers.self || each.lo > each.hi) continue;
        items.relay.confirm(each, are_whole);
        items.pulls.cancel(each);
    }
}

} // namespace joinery::gossip::detail
