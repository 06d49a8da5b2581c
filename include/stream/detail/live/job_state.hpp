// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../wire/hash.hpp"
#include "../../../wire/writer.hpp"
#include "../../dead_letter.hpp"
#include "../../job_rules.hpp"
#include "../../message.hpp"
#include "../../window_options.hpp"
#include "event_clock.hpp"
#include "sealed_pane.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace joinery::stream::detail {

/// The constructor arguments of a partition's state.
struct state_settings {
    std::uint32_t partition = 0;
    bool skip_bad = false;
    std::uint64_t hash_seed = 0; ///< differs between processes, so it must not affect any output
    job_rules rules = newest_rules;
};

/// The result of one batch.
template <class Output>
struct batch_result {
    std::optional<Output> output; ///< none: the sink has no rows to write
    std::uint64_t digest = 0;     ///< of all that the batch has added to the state and the output
};

/// A job that keeps the state of its partitions itself, as an aggregate does. All bytes and digests
/// are a function of the records and the calls alone, also if the state was restored in between.
///
///     windows()                    the window_options
///     join(start, end, shard, panes)   the output of a window, from what pane_bytes has returned
///                                  for it, by partition and then by time; any bytes are safe.
///                                  Returns false if they cannot be read. No output: it is empty.
///     warning_about(output)        optional and static: a warning about such a window, or none
///
/// and of its `state`, which is copyable:
///
///     process(job, record, clock)  asks the clock once if the record has a time, and returns why
///                                  that refused it. If it throws, nothing has changed.
///     end_batch(job, actor)        called once for each mark
///     write_increment(w)           all rows that changed and all drops since the last call
///     write_image(w)               everything; it follows write_increment
///     restore(bytes, is_image)     false if these are the bytes of another job; any are safe
///     rows()                       how many it has in all panes
///     pane_after(time)             the least end of a pane that is after `time`
///     drop_panes(end)              all that end there or before
///     pane_bytes(end, shard)       the shard's keys of a pane that is there
///
/// A state may also have these two, and its write_increment then returns the bytes of new rows:
///
///     skip_increment()             write_increment without the bytes
///     batch_rows()                 what the open batch has for the sink, to compare with cut_every
///
/// If it has lend_pane(end), local panes are not encoded, and the job's join_views replaces join.
/// If it has take_warning(), that is asked for an optional string after each batch. A state whose
/// batches mint dots has drop_batch(): it forgets the open batch, unless a part of it was applied.
/// A state with windows has least_time(job, record, wall clock); see rows_port.
template <class J>
concept stateful_job =
    std::copy_constructible<J> &&
    requires(const J& job, typename J::state& state, const message& record, event_clock& clock,
             wire::writer& w, std::span<const std::byte> bytes, timestamp time, std::uint32_t shard,
             std::span<const std::span<const std::byte>> panes,
             std::optional<typename J::output>& joined) {
        { job.windows() } -> std::convertible_to<window_options>;
        { job.join(time, time, shard, panes, joined) } -> std::same_as<bool>;
        requires std::constructible_from<typename J::state, const J&, const state_settings&>;
        { state.process(job, record, clock) } -> std::same_as<std::optional<dead_reason>>;
        {
            state.end_batch(job, crdt::replica_id{})
        } -> std::same_as<batch_result<typename J::output>>;
        state.write_increment(w);
        state.write_image(w);
        { state.restore(bytes, true) } -> std::same_as<bool>;
        { state.rows() } -> std::convertible_to<std::uint64_t>;
        { state.pane_after(time) } -> std::same_as<std::optional<timestamp>>;
        state.drop_panes(time);
        { state.pane_bytes(time, shard) } -> std::same_as<std::vector<std::byte>>;
    };

} // namespace joinery::stream::detail
