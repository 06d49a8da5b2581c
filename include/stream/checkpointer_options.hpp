// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/peer.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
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

    /// The least time that an epoch may take from its begin. The timeout follows recent epochs.
    /// Without a value that is 30 s, or twice the interval if that is more.
    std::optional<gossip::duration> epoch_timeout = {};
    /// Any worker may take over a job whose head has not changed for this long.
    gossip::duration head_timeout = std::chrono::seconds(10);
    /// The least time that a new worker stands by. It grows while generations fail.
    gossip::duration join_delay = std::chrono::seconds(2);
    /// How long workers have to answer before a generation begins without them.
    gossip::duration roll_call = std::chrono::milliseconds(500);

    std::size_t object_bytes = std::size_t{4} << 20U; ///< the largest value stored; up to 16 MiB

    /// How often a member reads the head while epochs commit on time. Without a value that is as
    /// often as at other times: each second, or each tenth of head_timeout if that is less.
    std::optional<gossip::duration> head_read_interval = {};
    /// How often a member reads one of its older objects, to find damage while it can be repaired.
    gossip::duration verify_interval = std::chrono::seconds(10);

    // A job keeps each of these two features once it has it, and a worker without it is stopped.

    /// Each key group has a journal, as stream::keyed_state needs.
    bool has_journals = false;
    /// Further inputs, each with a key group. The member that owns the group reads the input.
    std::map<std::string, std::uint32_t> tied_inputs = {};

    // These need has_journals and keyed_state::follow. A rolling update can set or remove them.

    /// With a value, a join or a stop waits up to this long while the next owners load their
    /// groups, and the job keeps running.
    std::optional<gossip::duration> warm_up_timeout = {};
    /// Each member also keeps copies of the groups that it would get if any one member were lost.
    /// That doubles its local state. Needs warm_up_timeout.
    bool has_failover_copies = false;
    /// With a value, a member skips the failover copies that would take its journals beyond this
    /// size. Its own groups and those of a warm-up count too, but are never skipped.
    std::optional<std::uint64_t> failover_budget_bytes = {};
};

namespace detail {

/// epoch_timeout or its default, whatever the interval is.
inline gossip::duration epoch_timeout_of(const checkpointer_options& options) {
    return options.epoch_timeout.value_or(std::chrono::seconds(30));
}

} // namespace detail

} // namespace joinery::stream
