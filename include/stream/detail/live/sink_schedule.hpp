// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/backoff.hpp"
#include "../../../gossip/peer.hpp"
#include "../../live_step.hpp"
#include "job_port.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <utility>

namespace joinery::stream::detail {

/// Schedules each slot's requests to the sink, and retries failed ones with exponential backoff.
///
/// Invariant  a slot has at most one step in flight, so responses are ordered. An idle owner reads
///            its key every second, since it would not otherwise notice that it was fenced off.
class sink_schedule {
public:
    /// The step that is due, or null: `commit` if given, otherwise an acquire or a read.
    std::shared_ptr<const step_head> poll(const job_port& job, sink_slot slot,
                                          std::shared_ptr<const step_head> commit,
                                          gossip::time_point now) {
        state& entry = slots_[slot];
        if (entry.in_flight || now < entry.retry_at) return nullptr;
        if (!commit && entry.is_acquired && now < entry.next_read) return nullptr;
        entry.in_flight = true;
        entry.sent_at = now;
        if (commit) return commit;
        std::shared_ptr<step_head> read = job.make_step();
        read->kind = entry.is_acquired ? step_kind::read : step_kind::acquire;
        read->slot = slot;
        entry.is_acquiring = !entry.is_acquired;
        return read;
    }

    /// A step that reads another owner's slot, and does not fence that owner.
    std::shared_ptr<const step_head> peek(const job_port& job, sink_slot slot,
                                          gossip::time_point now) {
        state& entry = slots_[slot];
        if (entry.in_flight || now < entry.retry_at) return nullptr;
        entry.in_flight = true;
        entry.sent_at = now;
        std::shared_ptr<step_head> read = job.make_step();
        read->kind = step_kind::read;
        read->slot = slot;
        return read;
    }

    /// Whether a step is being retried, or has had no response for `timeout`.
    bool is_failing(gossip::time_point now, gossip::duration timeout) const {
        return std::ranges::any_of(slots_, [&](const auto& each) {
            const state& entry = each.second;
            if (!entry.is_retrying) return entry.in_flight && now >= entry.sent_at + timeout;
            return entry.in_flight || now < entry.retry_at + std::chrono::seconds(1);
        });
    }

    /// `is_waiting`: a takeover is pending and needs a fresh key, so the next read comes sooner.
    void succeeded(sink_slot slot, bool is_waiting, gossip::time_point now) {
        state& entry = slots_[slot];
        entry.in_flight = false;
        entry.is_acquired = entry.is_acquired || std::exchange(entry.is_acquiring, false);
        entry.next_read = now + std::chrono::milliseconds(is_waiting ? 200 : 1000);
        entry.is_retrying = false;
        entry.delays.reset();
    }
    void failed(sink_slot slot, gossip::time_point now) {
        state& entry = slots_[slot];
        entry.in_flight = entry.is_acquiring = false;
        entry.is_retrying = true;
        entry.retry_at = now + entry.delays.next();
    }
    /// The slot is no longer owned here.
    void release(sink_slot slot) {
        state& entry = slots_[slot];
        entry.is_acquired = entry.is_acquiring = false;
    }

private:
    struct state {
        bool in_flight = false;
        bool is_acquiring = false;
        bool is_acquired = false;
        bool is_retrying = false;
        gossip::time_point sent_at{};
        gossip::time_point next_read{};
        gossip::time_point retry_at{};
        containers::backoff<gossip::duration> delays{std::chrono::milliseconds(50),
                                                     std::chrono::seconds(1)};
    };

    std::map<sink_slot, state> slots_;
};

} // namespace joinery::stream::detail
