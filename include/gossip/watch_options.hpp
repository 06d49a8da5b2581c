// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>

namespace joinery::gossip {

struct watch_options {
    /// Begins with one change for each key that is already there.
    bool initial = false;
    /// Bytes of deltas that may wait for the callback. Beyond that the watch resyncs.
    std::size_t max_backlog = std::size_t{4} << 20U;
    /// Called when intermediate values were skipped: the watch lagged, or the state was replaced.
    /// One change follows for each key that differs from what the callback last saw.
    std::function<void()> on_resync = {};
};

} // namespace joinery::gossip
