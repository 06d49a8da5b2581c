// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "timestamp.hpp"

#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::stream {

/// What an aggregate hands to its sink: a window that has closed, joined over all partitions, or
/// what one batch of one partition has changed and emitted.
template <class Key, class Row, class Emitted = std::monostate>
struct results {
    timestamp start = {};        ///< of a window
    timestamp end = {};          ///< of a window; its records are before this time
    std::uint32_t shard = 0;     ///< of a window
    std::uint32_t partition = 0; ///< of a batch
    /// Sorted by key. Of a batch: the partition's running totals of the keys that it has added to;
    /// none if the job has windows.
    std::vector<std::pair<Key, Row>> rows = {};
    std::vector<Emitted> emitted = {}; ///< of a batch, in the order of its records

    bool is_window() const { return start != end; }
};

} // namespace joinery::stream
