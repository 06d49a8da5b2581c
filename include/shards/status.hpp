// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/peer.hpp"
#include "results.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace joinery::shards {

/// What one member has done since its start.
struct counters {
    using count = std::uint64_t;
    count writes_done = 0, writes_refused = 0, writes_threw = 0, writes_unknown = 0; ///< routed
    count reads_done = 0, reads_failed = 0;
    count scatters = 0, scatters_incomplete = 0;
    count retries = 0;        ///< requests that were declined or abandoned
    count coordinated = 0;    ///< writes that ran here
    count pushes_skipped = 0; ///< not sent or not taken; catch-up repairs them
    count pulls = 0, bytes_pulled = 0;
    count handoffs = 0; ///< copies that were dropped
    count new_ids = 0;
    count scrub_mismatches = 0;
    count compactions = 0;
    count malformed = 0; ///< messages
};

/// How far an owner is behind this member's copies. Owners report once a second, so under load
/// there is always up to a second or two of lag.
struct lag {
    std::string name = {};
    std::uint64_t writes = 0; ///< that it has not confirmed
    gossip::duration age{0};  ///< of the oldest
};

/// A member of the table.
struct member_status {
    std::string name = {};
    std::string zone = {};
    std::uint32_t weight = 0;
    bool draining = false;
    bool reachable = false;
    std::size_t shards = 0; ///< that it owns
    shards::lag lag = {};
};

/// A shard, and this member's copy of it.
struct shard_status {
    std::vector<std::string> owners = {}; ///< in placement order
    bool owned = false;
    bool held = false;     ///< there is a copy here; one that is not owned is being handed off
    bool incoming = false; ///< owned, and partial or being pulled
    shards::grade grade = shards::grade::partial;
    std::size_t spaces = 0; ///< tombstones included
    std::size_t ids = 0;    ///< that have written to it, foundings not counted
};

/// The cluster as one member sees it.
struct status {
    std::size_t shards = 0;
    std::size_t replicas = 0;
    bool founded = false;
    bool ready = false;
    bool zones_unequal = false;
    bool disk_behind = false;
    std::vector<member_status> members = {}; ///< by name
    /// Shards without a live owner, and owned ones of which no live member has a complete copy.
    std::vector<std::uint32_t> unavailable = {};

    // This member's copies; see shard_status.
    std::size_t owned = 0, current = 0, partial = 0, incoming = 0, outgoing = 0;
    std::size_t spaces = 0;
    std::size_t open_calls = 0;
    std::uint64_t log_bytes = 0;      ///< on the disk
    std::uint64_t unsynced_bytes = 0; ///< waiting for it
    std::uint64_t queued_bytes = 0;   ///< waiting for other members
    shards::counters counters = {};
};

} // namespace joinery::shards
