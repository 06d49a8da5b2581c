// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/timestamp.hpp"
#include "consumer_ports.hpp"
#include "consumer_status.hpp"
#include "summary_budget.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace joinery::extras::detail {

/// A key group at a barrier.
struct group_progress {
    std::uint32_t group = 0;
    /// All timers before it have fired. Nothing if the group reads no stream.
    std::optional<stream::timestamp> watermark;
    std::optional<stream::timestamp> progress; ///< see input_group
    bool is_damaged = false;
    /// Is set if the group has more to publish, so its inputs must not be reported as ended.
    bool is_unfinished = false;
};

/// What a consumer's loop calls of its job-wide windows and totals, whatever their type.
class aggregates_port {
public:
    virtual ~aggregates_port() = default;

    /// Throws std::invalid_argument if the program has windows, but reads only tables.
    virtual void on_start(bool reads_stream) = 0;
    /// Once the keyed state is restored. Throws std::runtime_error for another size of windows.
    virtual void on_restore(consumer_restore& from, const std::vector<std::uint32_t>& groups,
                            summary_budget budget) = 0;
    /// With `continues` the epoch after this one will be sealed.
    virtual void on_commit(consumer_commit& commit, bool continues) = 0;
    virtual void on_standby() = 0;
    /// After a commit: whether windows or totals wait for the next epoch.
    virtual bool needs_epoch() const = 0;

    /// The start of the first window that has the parts of all groups, and is yet to be handled.
    virtual std::optional<stream::timestamp> next_complete() = 0;
    /// Passes that window to its handler.
    virtual void handle_next() = 0;
    /// At a barrier, before the seal. Adds the summaries and the watermark. Throws
    /// std::length_error if a window or the total has outgrown the budget.
    virtual void publish(std::uint64_t epoch, std::vector<group_progress>& groups,
                         consumer_snapshot& into) = 0;

    /// The least progress of all groups, in the epoch of the last commit or restore.
    virtual std::optional<stream::timestamp> progress() const = 0;
    /// The end of the last window that other inputs have passed, if an input with this watermark
    /// holds it up. `greatest` is the greatest watermark of this worker's open inputs.
    virtual std::optional<stream::timestamp> held_window_end(stream::timestamp watermark,
                                                             stream::timestamp greatest) const = 0;
    /// Of the running total, and this worker's parts of the windows that are yet to come.
    virtual totals_size largest() const = 0;
};

} // namespace joinery::extras::detail
