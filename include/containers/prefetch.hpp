// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

namespace joinery::containers {

/// Asks the processor to load the cache line of this address, which need not be valid.
[[gnu::always_inline]] inline void prefetch(const void* address) { __builtin_prefetch(address); }
[[gnu::always_inline]] inline void prefetch_for_write(const void* address) {
    __builtin_prefetch(address, 1);
}

/// Keeps the optimiser from removing the enclosing call or loop. g++ does that to one which only
/// prefetches.
[[gnu::always_inline]] inline void side_effect() { __asm__ volatile(""); }

/// Prefetches `count` consecutive cache lines.
inline void prefetch_lines(const void* from, std::size_t count = 1) {
    for (std::size_t line = 0; line < count; ++line)
        prefetch(static_cast<const char*>(from) + 64 * line);
    side_effect();
}
template <class T>
void prefetch_object(const T* object) {
    prefetch_lines(object, (sizeof(T) + 63) / 64);
}
/// Prefetches the first and the last cache line.
template <class T>
void prefetch_ends(const T* object) {
    prefetch_lines(object);
    prefetch_lines(reinterpret_cast<const char*>(object + 1) - 1);
}

} // namespace joinery::containers
