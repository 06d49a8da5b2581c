// SPDX-License-Identifier: Apache-2.0
#pragma once

// What g++ and clang offer beyond C++20, each with a fallback in standard C++. Every module may
// include this header. Any other use of an extension stands under `#if JOINERY_GNU_BUILTINS`.
// The tests define that macro as 0 to run the fallbacks.

#ifndef JOINERY_GNU_BUILTINS
#ifdef __GNUC__
#define JOINERY_GNU_BUILTINS 1
#else
#define JOINERY_GNU_BUILTINS 0
#endif
#endif

#include <concepts>
#include <cstddef>
#include <cstdint>

#if JOINERY_GNU_BUILTINS
/// The signature of the enclosing function, with its template arguments.
#define JOINERY_FUNCTION_SIGNATURE __PRETTY_FUNCTION__
/// Promises that nothing else refers to what this pointer or reference does.
#define JOINERY_RESTRICT __restrict
#elif defined(_MSC_VER)
#define JOINERY_FUNCTION_SIGNATURE __FUNCSIG__
#define JOINERY_RESTRICT
#else
#include <source_location>
#define JOINERY_FUNCTION_SIGNATURE std::source_location::current().function_name()
#define JOINERY_RESTRICT
#endif

namespace joinery::containers::detail {

/// Asks the processor to load the cache line of this address, which need not be valid.
[[gnu::always_inline]] inline void prefetch([[maybe_unused]] const void* address) {
#if JOINERY_GNU_BUILTINS
    __builtin_prefetch(address);
#endif
}
[[gnu::always_inline]] inline void prefetch_for_write([[maybe_unused]] const void* address) {
#if JOINERY_GNU_BUILTINS
    __builtin_prefetch(address, 1);
#endif
}

/// Keeps the optimiser from removing the enclosing call or loop. g++ does that to one which only
/// prefetches.
[[gnu::always_inline]] inline void side_effect() {
#if JOINERY_GNU_BUILTINS
    __asm__ volatile("");
#endif
}

/// Tells the optimiser a fact. The behaviour is undefined if it is false.
[[gnu::always_inline]] inline void assume([[maybe_unused]] bool fact) {
#if JOINERY_GNU_BUILTINS
    if (!fact) __builtin_unreachable();
#endif
}

/// The word with its bytes in reverse order.
template <std::unsigned_integral Word>
    requires(sizeof(Word) == 4 || sizeof(Word) == 8)
[[gnu::always_inline]] constexpr Word byteswap(Word word) {
#if JOINERY_GNU_BUILTINS
    if constexpr (sizeof(Word) == 8)
        return __builtin_bswap64(word);
    else
        return __builtin_bswap32(word);
#else
    Word reversed = 0;
    for (std::size_t i = 0; i < sizeof(Word); ++i, word >>= 8U)
        reversed = reversed << 8U | (word & 0xffU);
    return reversed;
#endif
}

/// Whether a * b overflows. If not, `product` has the result.
[[gnu::always_inline]] inline bool multiply_overflows(std::size_t a, std::size_t b,
                                                      std::size_t& product) {
#if JOINERY_GNU_BUILTINS
    return __builtin_mul_overflow(a, b, &product);
#else
    product = a * b;
    return b != 0 && a > SIZE_MAX / b;
#endif
}

/// Whether a + b overflows. If not, `sum` has the result.
[[gnu::always_inline]] inline bool add_overflows(std::int64_t a, std::int64_t b,
                                                 std::int64_t& sum) {
#if JOINERY_GNU_BUILTINS
    return __builtin_add_overflow(a, b, &sum);
#else
    if (b < 0 ? a < INT64_MIN - b : a > INT64_MAX - b) return true;
    sum = a + b;
    return false;
#endif
}

} // namespace joinery::containers::detail
