// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace joinery::crdt::detail {

/// a + b, at most 2^64 - 1: decoded counts may be of any size, and must not wrap to 0.
constexpr std::uint64_t capped_sum(std::uint64_t a, std::uint64_t b) {
    return a + b < a ? ~std::uint64_t{0} : a + b;
}

} // namespace joinery::crdt::detail
