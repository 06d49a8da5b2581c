// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstring>
#include <type_traits>

// Three algorithms that every unit with a CRDT instantiates many times. Each is one function here,
// and about ten in the standard library.
namespace joinery::crdt::detail {

/// The first of n places for which before(place) is false, or n. `Branchless` pays where a
/// comparison is cheaper than a misprediction.
template <bool Branchless = false, class Before>
std::size_t partition_place(std::size_t n, Before before) {
    std::size_t from = 0;
    if constexpr (Branchless) {
        for (++n; n > 1; n -= n / 2)
            from += n / 2 & (std::size_t{0} - static_cast<std::size_t>(before(from + n / 2 - 1)));
        return from;
    }
    while (n != 0) {
        const std::size_t half = n / 2;
        const bool goes_on = before(from + half);
        from = goes_on ? from + half + 1 : from;
        n = goes_on ? n - half - 1 : half;
    }
    return from;
}

template <class T>
void copy_plain(const T* from, std::size_t n, T* to) {
    static_assert(std::is_trivially_copyable_v<T>);
    if (n != 0) std::memmove(to, from, n * sizeof(T));
}

/// Precondition: the == of T compares all members.
template <class T>
bool equal_plain(const T* a, const T* b, std::size_t n) {
    if constexpr (std::has_unique_object_representations_v<T>) {
        return std::memcmp(a, b, n * sizeof(T)) == 0;
    } else {
        for (std::size_t i = 0; i < n; ++i)
            if (!(a[i] == b[i])) return false;
        return true;
    }
}

} // namespace joinery::crdt::detail
