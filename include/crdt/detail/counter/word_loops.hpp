// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>

namespace joinery::crdt::detail {

/// Calls f(0) to f(N - 1). It is no loop, since -O2 would not unroll that.
template <std::size_t N, class F>
[[gnu::always_inline, gnu::flatten]] inline void unrolled(F f) {
    if constexpr (N != 0) {
        unrolled<N - 1>(f);
        f(N - 1);
    }
}

/// Calls f(place) for the bits that are set, from the lowest on.
template <class F>
[[gnu::always_inline]] inline void for_each_bit(std::uint64_t bits, F f) {
    for (; bits != 0; bits &= bits - 1) f(static_cast<unsigned>(std::countr_zero(bits)));
}

/// Two words that one instruction takes at once.
using word_pair [[gnu::vector_size(16)]] = std::uint64_t;

} // namespace joinery::crdt::detail
