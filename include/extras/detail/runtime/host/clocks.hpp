// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../gossip/peer.hpp"

#include <chrono>
#include <cstdint>

namespace joinery::extras::detail {

inline std::uint64_t wall_ms() {
    const auto since = std::chrono::system_clock::now().time_since_epoch();
    return static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(since).count());
}

inline gossip::time_point steady_now() {
    return gossip::time_point(std::chrono::steady_clock::now().time_since_epoch());
}

} // namespace joinery::extras::detail
