// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../wire/limits.hpp"

#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::crdt::detail {

/// Numbers objects in the order in which they are added, and tells the number of each.
///
/// State      a hash table of addresses, at most half full.
/// Cost       O(1) each; 32 bytes an object, or 64 where so many are a little above a power of two.
class address_numbers {
public:
    explicit address_numbers(std::size_t most)
        : slots_(std::bit_ceil(2 * most + 1)), mask_(slots_.size() - 1) {}

    /// Precondition: fewer than `most` were added, and not this one.
    void add(const void* object) { slots_[place_of(object)] = {object, next_++}; }
    /// Precondition: it was added.
    std::uint64_t operator[](const void* object) const { return slots_[place_of(object)].second; }

private:
    std::size_t place_of(const void* object) const {
        auto at = wire::as_size(
            reinterpret_cast<std::uintptr_t>(object) * std::uint64_t{0x9e3779b97f4a7c15U} >> 32U);
        while (slots_[at & mask_].first != nullptr && slots_[at & mask_].first != object) ++at;
        return at & mask_;
    }

    containers::column<std::pair<const void*, std::uint64_t>> slots_;
    std::size_t mask_;
    std::uint64_t next_ = 0;
};

} // namespace joinery::crdt::detail
