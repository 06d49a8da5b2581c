// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace joinery::gossip {

/// How far a reader has followed the changes of one engine, as long as that runs. A new cursor has
/// seen nothing.
struct feed_cursor {
    std::uint64_t position = 0;

    friend bool operator==(const feed_cursor&, const feed_cursor&) = default;
};

/// What has changed since a cursor.
template <class State>
struct feed {
    State delta{};
    bool lost = false; ///< changes are missing: `delta` is the whole state
};

} // namespace joinery::gossip
