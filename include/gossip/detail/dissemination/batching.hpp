// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../peer.hpp"

#include <algorithm>
#include <cstdint>

namespace joinery::gossip::detail {

/// When own updates become items. Until then they are joined, so that a key that is written again
/// and again travels once.
///
/// State      the number of updates at the last cut and at the beginning of the interval; when the
///            last cut was, how large, and whether its items are advertised.
/// Invariant  beyond config.staleness an update waits only in a stream of many, and only for the
///            turn of news that its advert would wait for anyway.
class batching {
public:
    /// `updates` counts all own updates so far, here and below.
    void begin_interval(std::uint64_t updates) { before_interval_ = updates; }

    /// Items of `bytes` were made. The next follow at `earliest` or later; in a stream at `latest`
    /// or sooner.
    void cut(std::uint64_t updates, std::uint64_t bytes, bool advertised, time_point earliest,
             time_point latest) {
        const std::uint64_t each = bytes / std::max<std::uint64_t>(updates - before_cut_, 1);
        most_ = std::clamp(max_bytes / (each + 1), stream_updates, max_updates);
        // Updates that replace each other make a small cut, so more of them can be joined.
        most_ = (std::max)(most_, (std::min)(small_bytes / (each + 1), 16 * max_updates));
        before_cut_ = updates;
        earliest_ = earliest;
        const bool streams = advertised && updates - before_interval_ >= stream_updates;
        latest_ = streams ? latest : (time_point::min)();
    }

    time_point due(std::uint64_t updates, time_point next_news) const {
        if (updates - before_cut_ >= most_) return earliest_;
        return (std::max)(earliest_, (std::min)(next_news, latest_));
    }

private:
    static constexpr std::uint64_t stream_updates = 64; ///< in one interval
    static constexpr std::uint64_t max_updates = 2048;  ///< so that a cut takes a short turn
    /// A writer that waits for its peer could otherwise send one batch in a turn of news.
    static constexpr std::uint64_t max_bytes = std::uint64_t{512} << 10U;
    static constexpr std::uint64_t small_bytes = std::uint64_t{96} << 10U;

    std::uint64_t before_interval_ = 0;
    std::uint64_t before_cut_ = 0;
    std::uint64_t most_ = max_updates; ///< that fill max_bytes, if they are like the last ones
    time_point earliest_ = (time_point::min)();
    time_point latest_ = (time_point::min)();
};

} // namespace joinery::gossip::detail
