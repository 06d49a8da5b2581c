// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/peer.hpp"
#include "compressor.hpp"
#include "job_rules.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace joinery::stream {

class archive_queue;

/// How a worker counts. All workers of a job have the same partitions and copies.
struct worker_options {
    /// Of the input. With 0, host.run takes the source's count; in a loop of your own, a finite job
    /// then has whatever own() names, and never ends. A live job always takes the source's count.
    std::uint32_t partitions = 0;
    std::size_t copies = 2;           ///< disks that have a cut before it is stable
    std::uint64_t cut_every = 10'000; ///< records; a job keeps the number that it began with
    bool skip_bad = false;            ///< records that throw are counted as skipped
    bool gather = false;              ///< finite jobs: total() covers all workers' partitions
    std::string from = {};            ///< finite jobs: the savepoint to start from
    std::size_t max_waiting = 64;     ///< cuts that are not stable, or sealed panes: then it pauses
    gossip::duration patience = std::chrono::seconds(2); ///< for others, before it begins alone
    gossip::duration forget_after = std::chrono::minutes(10);  ///< runs that are gone
    gossip::duration interval = std::chrono::milliseconds(50); ///< of gossip
    std::size_t max_datagram = 1400;
    bool accept_loss = false; ///< a partition continues behind records that were removed unread

    /// If it is set, the job is live: a batch ends after this time or after cut_every records, and
    /// goes to the sink at once. An aggregate is always live, by default with one second.
    gossip::duration emit_every{0};
    gossip::duration checkpoint_every = std::chrono::seconds(10); ///< of a live job, after a change
    /// Of a live job: raise it to deploy other code. The new workers take over from the old ones.
    std::uint32_t job_version = 0;
    stream::compressor compressor = {}; ///< for checkpoints and panes on the network; none: raw
    /// See extras::job_archive. Each worker calls it once, so that it gets only its own answers.
    std::function<std::shared_ptr<archive_queue>()> archive = {};
    /// With which a new live job begins. A worker can join only if its release knows them. A finite
    /// job stores none, so its source always reads by these.
    job_rules rules = job_rules::v1_0;
    /// The size of a checkpoint at which a partition of unordered input looks ahead for windows
    /// that are complete. If disorder keeps them open, the job ends. Without a value it looks ahead
    /// at 256 MiB, and then takes the memory that it needs.
    std::optional<std::uint64_t> max_open_bytes = {};

    /// The same, with the least that a worker can do in place of nothing.
    worker_options usable() const {
        worker_options made = *this;
        made.copies = std::max<std::size_t>(copies, 1);
        made.cut_every = std::max<std::uint64_t>(cut_every, 1);
        made.patience = (std::max)(patience, interval);
        return made;
    }
};

} // namespace joinery::stream
