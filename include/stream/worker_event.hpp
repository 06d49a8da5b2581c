// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/event.hpp"
#include "partition_failure.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace joinery::stream {

enum class worker_event_kind : std::uint8_t {
    stopped,        ///< a partition counts no further; evidence says why; text: what the job threw
                    ///< and where, if that is known here
    counting_again, ///< no reachable disk has the stable checkpoint, so its input is reprocessed
    store_full,     ///< the disk takes nothing; checkpoints wait
    store_ready,    ///< it does again
    unreadable,     ///< a record of the disk cannot be read; it stays where it is; text: its name
    other_version,  ///< another worker counts the same with another version of the job; text: which
    base_named,     ///< a new version of the job can begin from the base; text: its name
    finished,       ///< all inputs are counted to their ends and put out; text: the partitions that
                    ///< have stopped before, if there are any
    gossip,         ///< what the engine below tells
    copies_missing, ///< fewer disks than `copies`: no checkpoint becomes stable; text: how many
    cut_every_kept, ///< the job began with another number than the option says; text: which
    input_differs, ///< the others count another input, or this job did; this process counts nothing
    skipped, ///< skip_bad has left records of a partition out; text: how many; told when it doubles
    records_lost, ///< accept_loss continues behind removed records; text: their offsets
    starts_later, ///< a new job found the beginning of a partition removed; text: its first offset
    source_warning, ///< text: what the source's poll_warning says
    windows_expire, ///< fold expires a `windowed`, so the sink may miss windows; text: the advice
    dead_letters,   ///< text: how many of a reason, and the last; comes when that number doubles
    window_waits,   ///< a partition of a live job holds the next window up; text: its log
    state_lost,     ///< a partition of a live job cannot continue from the sink's key; text: why
    clock_differs,  ///< from that of most workers by more than `idle`: this one processes nothing
    archive_failed, ///< it does not answer, or an object is missing or damaged; text: which
    waiting,        ///< a job_wait that has no event of its own; text: its sentence
    wait_ended      ///< text: the name of its reason, and its partition if it has one
};

/// Something that the application may want to know.
struct worker_event {
    worker_event_kind kind = worker_event_kind::gossip;
    std::uint32_t partition = 0;
    std::string text;
    std::optional<partition_failure> evidence;
    gossip::event from_gossip;
    bool is_worker_wide = false; ///< a warning or a wait that is about no single partition
};

} // namespace joinery::stream
