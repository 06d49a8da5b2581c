// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

namespace joinery::stream::detail {

/// A pane on its way to a window: encoded, or as the immutable table of a local partition.
struct sealed_pane {
    std::vector<std::byte> bytes;
    std::shared_ptr<const void> table = {};
    std::size_t rows = 0;   ///< of the table
    std::uint64_t seed = 0; ///< with a table: a secret for hashing its keys

    /// The work of joining it, in encoded bytes.
    std::size_t size() const { return bytes.size() + 4 * rows; }
};

/// The same without ownership.
struct pane_view {
    std::span<const std::byte> bytes;
    const void* table = nullptr;
    std::uint64_t seed = 0;
};

} // namespace joinery::stream::detail
