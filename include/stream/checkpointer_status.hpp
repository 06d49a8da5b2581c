// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/peer.hpp"
#include "../wire/detail/shared/name_of.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace joinery::stream {

using wire::name_of;

enum class checkpointer_phase : std::uint8_t {
    standby,     ///< no member of the generation
    downloading, ///< its part of the checkpoint
    restoring,   ///< until the processor confirms
    running,
    failed, ///< the processor has called fail
    stopped,
    finished
};

/// Of a committed epoch.
struct epoch_statistics {
    std::uint64_t generation = 0;
    std::uint64_t epoch = 0;
    std::uint64_t state_bytes = 0;    ///< of all key groups
    std::uint64_t uploaded_bytes = 0; ///< for this epoch
    std::uint64_t duration_ms = 0;    ///< from its begin to the last submission
    std::uint64_t committed_ms = 0;   ///< the leader's wall clock; 0 without observe_wall
};

/// The job as one worker knows it.
struct checkpointer_status {
    std::string job;
    checkpointer_phase phase = checkpointer_phase::standby;
    std::uint64_t generation = 0;
    std::string cause;                ///< why this generation began
    std::vector<std::string> members; ///< the leader, then in order of admission
    std::uint32_t key_groups = 0;
    std::uint32_t own_groups = 0;

    std::uint64_t epoch = 0;      ///< the last committed
    std::uint64_t open_epoch = 0; ///< 0 if none is known to be open
    /// Who has yet to restore, else to submit, or to confirm the last commit. The leader
    /// knows at once; the others learn up to 16 names after a third of head_timeout.
    std::vector<std::string> waiting_for;
    std::vector<epoch_statistics> epochs; ///< the latest 16, newest first
    std::map<std::string, std::uint64_t> savepoints;

    gossip::duration since_commit{0}; ///< or since this worker's start
    gossip::duration interval{0};
    gossip::duration timeout{0}; ///< epoch_timeout and join_delay, as they have grown
    gossip::duration delay{0};
    std::vector<std::string> problems; ///< that persist

    /// Of this worker, to the store. Each erased key counts as a request.
    std::uint64_t requests = 0, failed_requests = 0, bytes_written = 0, bytes_read = 0;

    /// Why a commit has been due for longer than the timeout. It is empty while none is overdue.
    std::string stall_cause = {};
    /// Why this worker cannot be a member: the store has lost a commit or has not taken its writes,
    /// it cannot read the checkpoint, its processor hangs, or it is new and has yet to warm up. It
    /// is empty otherwise.
    std::string unready_cause = {};
    std::vector<std::string> problem_events = {}; ///< the log event of each of the problems
    /// Of the journals that this worker's last restore has fetched: all, and those polled so far.
    std::uint64_t restore_bytes = 0, restored_bytes = 0;

    // With the option warm_up_timeout:
    std::vector<std::string> planned_members = {}; ///< of the next generation; empty without a plan
    /// Up to eight of those for whom the rescale waits, each with its progress in percent.
    std::map<std::string, std::uint32_t> warming_up = {};
    std::uint32_t copied_groups = 0;  ///< that this worker follows without owning them
    std::uint64_t copy_lag_bytes = 0; ///< of their journals, which it has yet to load
};

/// An entry for the program's log.
struct checkpointer_log_entry {
    bool is_problem = false;
    std::string event;   ///< for filters, as "generation"
    std::string message; ///< for people
};

} // namespace joinery::stream
