// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/hash.hpp"
#include "../../peer.hpp"

#include <algorithm>
#include <cstdint>

namespace joinery::gossip::detail {

/// How often something may start with a peer: at least an interval apart, doubling while it does
/// not help. Losses make some attempts vain, so that one alone does not count.
struct pace {
    static constexpr unsigned vain_per_level = 4;
    time_point next = (time_point::min)();
    unsigned vain = 0;
    std::uint32_t compared = hash(0, 0); ///< a hash of the two states when it last started

    static std::uint32_t hash(std::uint64_t mine, std::uint64_t other) {
        return static_cast<std::uint32_t>(wire::mix(wire::mix(1, mine), other));
    }
    bool due(time_point now) const { return now >= next; }
    /// Whether it has been tried with these two states, to no avail.
    bool vain_for(std::uint64_t mine, std::uint64_t other) const {
        return vain >= 2 && compared == hash(mine, other);
    }
    void started(time_point now, duration interval, std::uint64_t mine, std::uint64_t other) {
        const bool progress = compared != hash(mine, other);
        vain = progress ? 0 : (std::min)(vain + 1, 3 * vain_per_level);
        compared = hash(mine, other);
        next = now + interval * (1 << (vain / vain_per_level));
    }
};

} // namespace joinery::gossip::detail
