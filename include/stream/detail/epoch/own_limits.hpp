// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/limits.hpp"

#include <algorithm>
#include <cstddef>
#include <limits>
#include <span>

namespace joinery::stream::detail {

/// Limits for bytes that a job wrote, which may be as large as it could make them. They grow with
/// the bytes, so a few damaged ones still cannot take much memory.
inline wire::limits limits_for(std::span<const std::byte> own) {
    constexpr std::size_t most = (std::numeric_limits<std::size_t>::max)();
    wire::limits allowed;
    const std::size_t per_item = allowed.max_memory / allowed.max_items;
    allowed.max_bytes = (std::max)(allowed.max_bytes, own.size());
    allowed.max_items = (std::max)(allowed.max_items, own.size());
    allowed.max_memory = (std::min)(allowed.max_items, most / per_item) * per_item;
    allowed.max_depth = 256; // only the stack limits it
    return allowed;
}

} // namespace joinery::stream::detail
