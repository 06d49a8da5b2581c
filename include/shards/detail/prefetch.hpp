// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

namespace joinery::shards::detail {

inline void prefetch_lines(const void* from, std::size_t count = 1) {
    while (count-- > 0) __builtin_prefetch(static_cast<const char*>(from) + 64 * count);
    __asm__ volatile(""); // GCC considers a function that only prefetches pure, and drops its calls
}
template <class T>
void prefetch_object(const T* object) {
    prefetch_lines(object, (sizeof(T) + 63) / 64);
}

} // namespace joinery::shards::detail
