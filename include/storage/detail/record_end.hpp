// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/limits.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

namespace joinery::storage::detail {

/// The size and the last bytes of a record. A log ends in a checksum of all that it has, so this
/// also tells it from another log of the same size.
struct record_end {
    std::uint64_t size = 0;
    std::array<std::byte, 8> last = {}; ///< with zeros in front if the record is shorter

    /// How many bytes of `last` are the record's.
    std::size_t count() const { return wire::as_size(std::min<std::uint64_t>(size, last.size())); }

    record_end after(std::span<const std::byte> appended) const {
        const auto added = appended.last((std::min)(appended.size(), last.size()));
        const auto kept = std::span(last).subspan(added.size());
        record_end next{size + appended.size()};
        std::ranges::copy(added, std::ranges::copy(kept, next.last.begin()).out);
        return next;
    }

    friend bool operator==(const record_end&, const record_end&) = default;
};

} // namespace joinery::storage::detail
