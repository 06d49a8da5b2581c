// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstring>
#include <span>

namespace joinery::wire::detail {

/// Lexicographic order. Not every standard library compares ranges three ways.
inline std::strong_ordering compare(std::span<const std::byte> a, std::span<const std::byte> b) {
    const std::size_t both = (std::min)(a.size(), b.size());
    const int first = both == 0 ? 0 : std::memcmp(a.data(), b.data(), both);
    return first == 0 ? a.size() <=> b.size() : first <=> 0;
}

} // namespace joinery::wire::detail
