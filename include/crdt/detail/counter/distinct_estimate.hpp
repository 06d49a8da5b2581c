// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "register_block.hpp"
#include "word_loops.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <span>

// The value of a hyperloglog, from a histogram of its ranks.
namespace joinery::crdt::detail {

/// How many registers have each rank.
using rank_counts = std::array<std::uint64_t, 64>;

/// In each byte, the number of its one bits.
inline word_pair ones_by_byte(word_pair bits) {
    bits -= bits >> 1U & 0x5555555555555555U;
    bits = (bits & 0x3333333333333333U) + (bits >> 2U & 0x3333333333333333U);
    return (bits + (bits >> 4U)) & 0x0f0f0f0f0f0f0f0fU;
}

inline std::uint64_t sum_of_bytes(std::uint64_t word) {
    const std::uint64_t pairs = (word & 0x00ff00ff00ff00ffU) + (word >> 8U & 0x00ff00ff00ff00ffU);
    return pairs * 0x0001000100010001U >> 48U;
}

/// So many blocks cannot overflow a byte that sums ones_by_byte().
inline constexpr std::size_t blocks_per_batch = 255 / 8;

/// Adds the ranks of at most blocks_per_batch blocks. Those from 16 on are rare, and counted one by
/// one. The others are counted for all registers of a block at once, r together with r + 8.
inline void count_ranks(std::span<const register_block> batch, rank_counts& counts) {
    std::array<word_pair, 8> sums{};
    for (const register_block& block : batch) {
        const register_block::words planes = block.load();
        const std::uint64_t rare = planes[4] | planes[5];
        for_each_bit(rare, [&](std::size_t offset) { ++counts[block.rank(offset)]; });
        const word_pair halves{~rare & ~planes[3], ~rare & planes[3]};
        unrolled<8>([&](std::size_t rank) {
            const auto matching = [&](std::size_t p) {
                const word_pair plane{planes[p], planes[p]};
                return (rank >> p & 1U) != 0 ? plane : ~plane;
            };
            sums[rank] += ones_by_byte(halves & matching(2) & matching(1) & matching(0));
        });
    }
    for (std::size_t rank = 0; rank < 8; ++rank) {
        counts[rank] += sum_of_bytes(sums[rank][0]);
        counts[rank + 8] += sum_of_bytes(sums[rank][1]);
    }
}

/// x + Σ x^(2^k) 2^(k-1): what registers that are still 0 tell. Infinite at 1.
inline double ertl_sigma(double x) {
    double y = 1, z = x;
    for (double before = -1; z != before && std::isfinite(z);) {
        x *= x;
        before = z;
        z += x * y;
        y += y;
    }
    return z;
}

/// (1 - x - Σ (1 - x^(2^-k))^2 2^-k) / 3: what registers that are full tell.
inline double ertl_tau(double x) {
    if (x <= 0 || x >= 1) return 0;
    double y = 1, z = 1 - x;
    for (double before = -1; z != before;) {
        x = std::sqrt(x);
        before = z;
        y *= 0.5;
        z -= (1 - x) * (1 - x) * y;
    }
    return z / 3;
}

/// Of so many registers, all that are not 0 lie in `blocks`. Those at `max_rank` may stand for any
/// greater rank. Precondition: there is a block.
inline double distinct_estimate(std::span<const register_block> blocks, std::size_t registers,
                                std::size_t max_rank) {
    rank_counts counts{};
    counts[0] = registers - blocks.size() * register_block::size;
    for (std::size_t at = 0; at < blocks.size(); at += blocks_per_batch)
        count_ranks(blocks.subspan(at, (std::min)(blocks_per_batch, blocks.size() - at)), counts);

    const auto m = static_cast<double>(registers);
    const auto count = [&](std::size_t rank) { return static_cast<double>(counts[rank]); };
    double z = m * ertl_tau(1 - count(max_rank) / m);
    for (std::size_t rank = max_rank - 1; rank >= 1; --rank) z = 0.5 * (z + count(rank));
    z += m * ertl_sigma(count(0) / m);
    return m * m / (2 * std::log(2.0) * z);
}

} // namespace joinery::crdt::detail
