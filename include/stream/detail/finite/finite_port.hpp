// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../contradiction.hpp"
#include "../../step.hpp"
#include "../../track.hpp"
#include "../../worker_event.hpp"
#include "../worker/cut.hpp"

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
    std::vector<const cut*> chain; ///< an image and its increments; none: the empty state
    bool is_first = true;          ///< nothing of this line is counted yet
    bool is_closed = false;        ///< the input ends there
};

struct partition_settings {
    stream::track track;
    std::uint64_t cut_every = 0;
    bool skip_bad = false;
    bool accept_loss = false;
    std::optional<std::uint64_t> origin; ///< if the job has read this input before
};

/// What the functions of these names in stream::partition have returned.
struct partition_figures {
    std::uint64_t begin = 0;
    bool ended = false;
    std::string problem;
    std::uint64_t skipped = 0;
    std::uint64_t lost = 0;
    std::optional<std::uint64_t> lag;
};

/// Where a partition is, and what it has made since it was last collected.
struct partition_news {
    stream::track track;
    position at;
    std::optional<std::uint64_t> origin;
    std::optional<contradiction> stopped;
    partition_figures figures;
    std::vector<cut> cuts;
    std::vector<worker_event> events;
};

/// The partitions of a job that is not live, as the worker's core sees them. Records go from the
/// program straight to a stream::partition.
class finite_port {
public:
    /// Makes a partition. Returns where its source is to begin; nothing if `from` cannot be read.
    virtual std::optional<std::uint64_t> start(const partition_settings& with,
                                               const restore_point& from) = 0;
    virtual void erase(std::uint32_t p) = 0;

    // Precondition: the partition has started.
    virtual partition_news take_news(std::uint32_t p) = 0;
    virtual void stop(std::uint32_t p, const contradiction& why) = 0;
    virtual std::uint64_t next(std::uint32_t p) const = 0;

protected:
    ~finite_port() = default;
};

} // namespace joinery::stream::detail
