// SPDX-License-Identifier: Apache-2.0
#pragma once
#include <cstddef>
#include <cstdlib>
#include <limits>
#include <new>

namespace joinery::testing {

inline constexpr auto unlimited = std::numeric_limits<std::size_t>::max();
/// So many allocations succeed, then none does. Whoever sets a limit takes it back.
inline std::size_t allocations_left = unlimited;

/// Whether a change fails if memory lasts for so many allocations.
template <class S, class Change>
bool runs_out(S& state, std::size_t allocations, const Change& change) {
    allocations_left = allocations;
    try {
        change(state);
        allocations_left = unlimited;
        return false;
    } catch (const std::bad_alloc&) {
        allocations_left = unlimited;
        return true;
    }
}

} // namespace joinery::testing

// For the whole test program: the files that include this are compiled as one. Not inlined, because
// g++ then takes the pair of malloc and delete for a mistake.
[[gnu::noinline]] void* operator new(std::size_t size) {
    using joinery::testing::allocations_left;
    if (allocations_left == 0) throw std::bad_alloc();
    if (allocations_left != joinery::testing::unlimited) --allocations_left;
    if (void* place = std::malloc(size == 0 ? 1 : size)) return place;
    throw std::bad_alloc();
}
[[gnu::noinline]] void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
    return std::malloc(size == 0 ? 1 : size);
}
[[gnu::noinline]] void operator delete(void* place) noexcept { std::free(place); }
[[gnu::noinline]] void operator delete(void* place, std::size_t) noexcept { std::free(place); }
