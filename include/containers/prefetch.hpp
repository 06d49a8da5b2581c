// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/builtins.hpp"

#include <cstddef>

namespace joinery::containers {

/// Prefetches `count` consecutive cache lines.
inline void prefetch_lines(const void* from, std::size_t count = 1) {
    for (std::size_t line = 0; line < count; ++line)
        detail::prefetch(static_cast<const char*>(from) + 64 * line);
    detail::side_effect();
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
