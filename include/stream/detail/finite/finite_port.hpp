// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../partition_failure.hpp"
#include "../../step.hpp"
#include "../../track.hpp"
#include "../../worker_event.hpp"
#include "../worker/job_checkpoint.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace joinery::stream::detail {

struct partition_start {
    std::uint32_t partition = 0;
    std::uint64_t begin = 0;
};

/// A state that a partition can begin from. It is valid until the worker's checkpoints change.
struct restore_point {
    std::vector<const job_checkpoint*> chain; ///< image first; empty for the initial state
    bool is_first = true;                     ///< this line has processed nothing yet
    bool is_closed = false;                   ///< the input ends there
};

struct partition_settings {
    stream::track track;
    std::uint64_t cut_every = 0;
    bool skip_bad = false;
    bool accept_loss = false;
    std::optional<std::uint64_t> origin; ///< if the job has read this input before
};

/// A snapshot of the stream::partition accessors with these names.
struct partition_metrics {
    std::uint64_t begin = 0;
    bool ended = false;
    std::string problem;
    std::uint64_t skipped = 0;
    std::uint64_t lost = 0;
    std::optional<std::uint64_t> lag;
};

/// A partition's position, and its checkpoints and events since the last collect().
struct partition_update {
    stream::track track;
    position at;
    std::optional<std::uint64_t> origin;
    std::optional<partition_failure> stopped;
    partition_metrics figures;
    std::vector<job_checkpoint> checkpoints;
    std::vector<worker_event> events;
};

/// The partitions of a finite job, type-erased for the worker's core. Records bypass this
/// interface: the program passes them straight to a stream::partition.
class finite_port {
public:
    /// Restores a partition. Returns the offset to read from, or nullopt if `from` is unreadable.
    virtual std::optional<std::uint64_t> start(const partition_settings& settings,
                                               const restore_point& from) = 0;
    virtual void erase(std::uint32_t p) = 0;

    // Precondition: the partition has started.
    virtual partition_update take_update(std::uint32_t p) = 0;
    virtual void stop(std::uint32_t p, const partition_failure& why) = 0;
    virtual std::uint64_t next(std::uint32_t p) const = 0;

protected:
    ~finite_port() = default;
};

} // namespace joinery::stream::detail
