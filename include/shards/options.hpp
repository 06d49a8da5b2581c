// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/peer.hpp"
#include "results.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace joinery::shards {

using gossip::duration;
using gossip::time_point;

struct options {
    static constexpr std::size_t max_name = 1024;                     ///< bytes of a space's name
    static constexpr std::size_t max_command = std::size_t{1} << 20U; ///< encoded; also a query
    static constexpr std::size_t max_answer = std::size_t{64} << 20U; ///< encoded

    // These two are the same on all members and never change; the files record them.
    std::size_t replicas = 3;  ///< the replication factor k, 1 to 16
    std::size_t shards = 4096; ///< 1 to 65,536; about 100 a member or more keep the balance

    std::uint32_t weight = 1; ///< this member's share of the shards; 0: it only routes calls
    duration replace_after = std::chrono::minutes(10); ///< a member that is down is then unlisted
    duration scrub_every = std::chrono::hours(1);
    std::size_t max_calls = 4096; ///< open at once; a scatter counts one for every 64 shards
    std::size_t max_shard = std::size_t{64} << 20U; ///< encoded; no space of a full shard grows
    std::size_t least_log = std::size_t{64} << 20U; ///< bytes of log that are never compacted

    /// Each member shares its shards with a few others, which keeps batches large in a large
    /// cluster. Like `replicas`, it is the same on all members and never changes.
    bool copysets = false;
};

struct write_options {
    duration deadline = std::chrono::seconds(5); ///< counted from the next tick
    std::size_t copies = 0; ///< disks to wait for, at most `replicas`; 0: a majority of them
    bool partial = false;   ///< falls back to any member; for commands that do not read the state
    token after = {};       ///< ignored if it is of another shard
};

/// Of a read or a scatter.
struct read_options {
    duration deadline = std::chrono::seconds(5); ///< counted from the next tick
    bool partial = false;                        ///< accepts a partial copy, and missing shards
    token after = {};                            ///< applies to its own shard
};

} // namespace joinery::shards
