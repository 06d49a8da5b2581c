// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

namespace joinery::extras::detail {

/// The sequences from `first` to before `end`.
struct nats_range {
    std::uint64_t first = 0;
    std::uint64_t end = 0;
};

/// The sequences that a stream no longer has. The server does not say which subjects they had.
struct nats_removed {
    std::uint64_t before = 0;           ///< all that are lower
    std::vector<std::uint64_t> deleted; ///< and these, ascending

    /// The first run of them within a range.
    std::optional<nats_range> first_in(nats_range within) const {
        if (within.first >= within.end) return std::nullopt;
        if (within.first < before) return nats_range{within.first, std::min(before, within.end)};
        auto at = std::ranges::lower_bound(deleted, within.first);
        if (at == deleted.end() || *at >= within.end) return std::nullopt;
        nats_range run{*at, *at};
        for (; at != deleted.end() && *at == run.end && run.end < within.end; ++at) ++run.end;
        return run;
    }
};

} // namespace joinery::extras::detail
