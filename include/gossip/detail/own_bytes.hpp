// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/limits.hpp"

#include <algorithm>
#include <cstddef>
#include <limits>

namespace joinery::gossip::detail {

/// What a program wrote itself may be of any size. Only the stack limits its depth.
inline wire::limits limits_of_own_bytes(wire::limits usual) {
    usual.max_bytes = usual.max_items = usual.max_memory =
        (std::numeric_limits<std::size_t>::max)();
    usual.max_depth = std::max<std::size_t>(usual.max_depth, 256);
    return usual;
}

} // namespace joinery::gossip::detail
