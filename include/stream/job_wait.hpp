// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace joinery::stream {

/// What a worker waits for. docs/extras/job-runbook.md has the remedies.
enum class wait_reason : std::uint8_t {
    source,     ///< it is unreachable, or has no partitions yet
    sink,       ///< a step fails, or gets no answer
    disk,       ///< a write fails, or gets no answer
    state_lost, ///< it cannot continue from a key in the sink
    stopped,    ///< a partition has stopped
    clock,      ///< its clock differs from those of most workers
    checkpoint, ///< a partition pauses until one is stable
    panes,      ///< no owner hands out the sealed panes of a partition
    copies,     ///< there are fewer disks than `copies`
    archive,    ///< requests to it fail
    takeover,   ///< a partition has not begun here
    window      ///< a partition's watermark holds the next window up
};
inline constexpr std::size_t wait_reasons = 12;

constexpr std::string_view name_of(wait_reason reason) {
    constexpr std::array<std::string_view, wait_reasons> names{
        "source",     "sink",  "disk",   "state_lost", "stopped",  "clock",
        "checkpoint", "panes", "copies", "archive",    "takeover", "window"};
    return names[static_cast<std::size_t>(reason)];
}

/// A wait that has lasted longer than it does in a healthy job.
struct job_wait {
    wait_reason reason = wait_reason::source;
    std::optional<std::uint32_t> partition = {}; ///< none: of the whole worker
    std::string text = {};                       ///< a sentence for an operator
    std::chrono::milliseconds lasted{0};
    /// It has lasted 15 times `patience`, longer than accept_loss waits, and no checkpoint arrives.
    bool is_overdue = false;

    /// False if the worker does all that it can: a rollout may have to go on to end the wait.
    bool fails_readiness() const { return reason < wait_reason::copies; }
};

} // namespace joinery::stream
