// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/peer.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace joinery::stream {

/// The settings of a checkpointer. All workers of a job should agree on them, except for metadata.
struct checkpointer_options {
    static constexpr std::uint32_t max_key_groups = 32'768;

    std::string job = {};                 ///< 1 to 100 letters, digits, '.', '_' and '-'
    std::uint32_t key_groups = 128;       ///< fixed when the job begins
    std::vector<std::string> inputs = {}; ///< names of files or partitions; new ones are added
    std::string metadata = {}; ///< for the other workers, as the shuffle's address; up to 512 bytes

    gossip::duration interval = std::chrono::seconds(1); ///< from one epoch's begin to the next
    std::size_t min_members = 1;                         ///< no generation has fewer
    std::size_t keep = 2;                                ///< checkpoints, besides savepoints

    /// The least time after which a commit is overdue. It grows with slow restores and snapshots.
    gossip::duration epoch_timeout = std::chrono::seconds(30);
    /// Any worker may take over a job whose head has not changed for this long.
    gossip::duration head_timeout = std::chrono::seconds(10);
    /// The least time that a new worker stands by. It grows while generations fail.
    gossip::duration join_delay = std::chrono::seconds(2);
    /// How long workers have to answer before a generation begins without them.
    gossip::duration roll_call = std::chrono::milliseconds(500);

    std::size_t object_bytes = std::size_t{4} << 20U; ///< the largest value stored; up to 16 MiB
};

} // namespace joinery::stream
