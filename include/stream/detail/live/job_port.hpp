// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../wire/writer.hpp"
#include "../../live_step.hpp"
#include "../../window_options.hpp"
#include "job_state.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

namespace joinery::stream::detail {

class job_port;

/// The rows of one partition of a live job, as the worker's core sees them. stateful_job describes
/// the functions. None counts a record: see typed_job::process.
class rows_port {
public:
    /// Makes a deep copy. It is no virtual function, since a batch or an emitted row needs to be
    /// copyable only in a program that copies its worker.
    using copy_function = std::shared_ptr<rows_port> (*)(const rows_port&);

    /// The number of output rows of the open batch, given its number of records.
    virtual std::uint64_t batch_rows(std::uint64_t records) const = 0;
    /// Adds the batch's output to a step from job.make_step(), and returns its digest.
    virtual std::uint64_t end_batch(const job_port& job, crdt::replica_id actor,
                                    step_head& step) = 0;
    /// The least time at which a record would add to a row, if it would. It changes nothing, and
    /// throws what the job throws.
    virtual std::optional<timestamp> least_time(const job_port& job, const message& record,
                                                timestamp clock) = 0;
    /// False if the rows have changed with the open batch.
    virtual bool drop_batch() = 0;
    virtual std::optional<std::string> take_warning() = 0;

    /// Returns the bytes of new rows. It may write nothing unless the increment `is_needed`.
    virtual std::size_t write_increment(wire::writer& w, bool is_needed) = 0;
    virtual void write_image(wire::writer& w) = 0;
    virtual bool restore(std::span<const std::byte> bytes, bool is_image) = 0;

    virtual std::uint64_t rows() = 0;
    virtual std::optional<timestamp> pane_after(timestamp time) const = 0;
    virtual void drop_panes(timestamp end) = 0;
    /// It is encoded, unless the state can lend all its rows and `may_lend` is set.
    virtual sealed_pane pane(timestamp end, std::uint32_t shard, bool may_lend) const = 0;

protected:
    ~rows_port() = default;
};

/// A live job as the worker's core sees it.
class job_port {
public:
    virtual window_options windows() const = 0;
    virtual std::shared_ptr<rows_port> make_rows(const state_settings& settings) const = 0;
    /// An empty live_step of the job's output type.
    virtual std::shared_ptr<step_head> make_step() const = 0;
    /// Adds a window to such a step, unless it is empty. Returns how many windows the step has;
    /// nothing if the panes cannot be read.
    virtual std::optional<std::size_t> join(timestamp start, timestamp end, std::uint32_t shard,
                                            std::span<const pane_view> panes,
                                            step_head& step) const = 0;
    /// The job's first warning about the windows of such a step.
    virtual std::optional<std::string> warning_about(const step_head& step) const = 0;

protected:
    ~job_port() = default;
};

} // namespace joinery::stream::detail
