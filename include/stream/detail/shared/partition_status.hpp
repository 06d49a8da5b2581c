// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../partition_failure.hpp"

#include <cstdint>
#include <optional>

namespace joinery::stream {

/// How far a partition is, for people who watch. Offsets are those after the last record.
struct partition_status {
    std::uint32_t partition = 0;
    std::uint64_t counted = 0; ///< if another worker counts it: its newest reported state
    std::uint64_t stable = 0;  ///< enough disks have the state up to here
    std::uint64_t put_out = 0;
    std::optional<std::uint64_t> end = {};    ///< of the input, once it is known
    std::optional<crdt::replica_id> run = {}; ///< who counts it, if this worker knows
    std::optional<partition_failure> stopped = {};

    // Known to the worker that counts it:
    std::optional<std::uint64_t> lag = {}; ///< offsets, if the source has end_offset
    std::uint64_t skipped = 0;             ///< bad records
    std::uint64_t lost = 0; ///< offsets that accept_loss has passed since this worker took it over
};

} // namespace joinery::stream
