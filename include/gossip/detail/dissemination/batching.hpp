// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../peer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::gossip::detail {

/// When own updates become items. Until then they are joined, so that a key that is written again
/// and again travels once.
///
/// State      the number of updates at the beginning of the interval; when the last cut was, and
///            whether it was in a stream.
/// Invariant  beyond config.staleness an update waits only in a stream of many, and only for the
///            bundle or the advert that its item would wait for anyway.
class batching {
public:
    /// `updates` counts all own updates so far, here and below.
    void begin_interval(std::uint64_t updates) {
        was_stream_ = updates - std::exchange(before_interval_, updates) >= stream_updates;
    }

    /// Items were made. The next follow at `earliest` or later; in a stream at `latest` or sooner.
    void cut(std::uint64_t updates, time_point earliest, time_point latest) {
        earliest_ = earliest;
        const bool streams = was_stream_ || updates - before_interval_ >= stream_updates;
        latest_ = streams ? latest : (time_point::min)();
    }
    bool is_stream() const { return latest_ != (time_point::min)(); }

    /// `closed_bytes` are those of the items that take no more updates.
    time_point due(std::size_t closed_bytes, time_point departure) const {
        if (closed_bytes > max_bytes) return earliest_;
        return (std::max)(earliest_, (std::min)(departure, latest_));
    }

private:
    static constexpr std::uint64_t stream_updates = 64; ///< in one interval
    /// A writer that waits for its peer could otherwise send one batch in a turn of news.
    static constexpr std::size_t max_bytes = std::size_t{256} << 10U;

    std::uint64_t before_interval_ = 0;
    bool was_stream_ = false; ///< in the last interval
    time_point earliest_ = (time_point::min)();
    time_point latest_ = (time_point::min)();
};

} // namespace joinery::gossip::detail
