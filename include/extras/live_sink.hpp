// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/live_step.hpp"
#include "../stream/store.hpp"

#include <concepts>

namespace joinery::extras {

/// Where a live job writes. All its workers share the sink, which never loses a commit.
///
///     read_key(slot)       the slot's key; empty if there is none
///     acquire(slot)        optional: the same for a new owner, where that has to fence the old one
///     commit(step, rows)   if the slot's key equals step.from: calls rows(transaction&), and
///                          stores what that wrote, the dead letters and step.to atomically and
///                          durably. Returns the key that the slot has afterwards, in either case.
///
/// All throw stream::store_failure for what a retry may fix, an unknown outcome included. Any other
/// exception ends the run. One thread at a time uses a sink.
template <class S>
concept live_sink = requires(S& sink, const stream::step_head& step) {
    { sink.read_key(step.slot) } -> std::same_as<stream::sink_key>;
    {
        sink.commit(step, [](auto&) {})
    } -> std::same_as<stream::sink_key>;
};

/// Does what a step asks, with rows(transaction, output) for each output. Returns the key for
/// worker::sink_has.
template <live_sink Sink, class Output, class Rows>
stream::sink_key perform(Sink& sink, const stream::live_step<Output>& step, Rows&& rows) {
    if constexpr (requires { sink.acquire(step.slot); })
        if (step.kind == stream::step_kind::acquire) return sink.acquire(step.slot);
    if (step.kind != stream::step_kind::commit) return sink.read_key(step.slot);
    return sink.commit(step, [&](auto& transaction) {
        for (const Output& each : step.outputs) rows(transaction, each);
    });
}

} // namespace joinery::extras
