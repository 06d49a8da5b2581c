// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../membership_config.hpp"
#include "../../peer.hpp"
#include "hint_queue.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace joinery::gossip::detail {

/// How long a member may be silent before it is dead, in a cluster of `size`, if so many others
/// have found the same.
///
/// Source     Lifeguard, Dadgar et al. 2017.
inline duration suspicion_time(const membership_config& of, std::size_t size,
                               std::size_t witnesses) {
    const auto scale = std::max<std::uint64_t>(log10_milli(size), 1000);
    const duration least =
        of.probe_interval / 1000 * static_cast<std::int64_t>(of.suspicion * scale);
    const duration most = least * (std::max)(of.suspicion_spread, 1U);
    // log(n + 1) / log(k + 1), a thousand times, for n of k others that find the same
    static constexpr int part[3][3] = {{1000, 1000, 1000}, {0, 1000, 1000}, {0, 631, 1000}};
    const std::size_t others = std::min<std::size_t>(size > 2 ? size - 2 : 0, 2);
    return most - (most - least) / 1000 * part[others][std::min<std::size_t>(witnesses, 2)];
}

} // namespace joinery::gossip::detail
