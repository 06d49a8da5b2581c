// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../wire/hash.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace joinery::extras::detail {

/// A run of zero bytes in a text, as a crash leaves it or a network file system shows it for a
/// while. Once it is passed over, it reads as zeros even if text has replaced it.
struct zero_gap {
    static constexpr std::size_t least = 4; ///< a shorter run is no gap

    std::uint64_t begin = 0;
    std::uint64_t end = 0;

    friend bool operator==(const zero_gap&, const zero_gap&) = default;
};

using zero_gaps = std::vector<zero_gap>;

/// The last two gaps between the end of one record and the end of the next.
struct record_gaps {
    zero_gap last;
    std::optional<zero_gap> earlier = {};
};

/// A hash of the gaps that reach into the first `length` bytes; 0 if there is none.
inline std::uint64_t hash_of_gaps(const zero_gaps& gaps, std::uint64_t length) {
    std::uint64_t sum = 0;
    for (const zero_gap& each : gaps)
        if (each.begin < length) sum += wire::mix(wire::mix(each.begin) + each.end);
    return sum;
}

} // namespace joinery::extras::detail
