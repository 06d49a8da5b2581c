// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"
#include "../../live_step.hpp"
#include "job_port.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <utility>

namespace joinery::stream::detail {

/// When each slot turns to the sink.
///
/// Invariant  a slot has one open step at most, so each answer is newer than the one before. An
///            owner that writes nothing reads the key every second: it would never be refused.
template <class = void> // so that only a program with a worker compiles it
class basic_sink_schedule {
public:
    /// The step that is due: `commit`, which may be null, or one that reads.
    std::shared_ptr<const step_head> poll(const job_port& job, sink_slot slot,
                                          std::shared_ptr<const step_head> commit,
                                          gossip::time_point now) {
        state& its = slots_[slot];
        if (its.is_open || now < its.retry) return nullptr;
        if (!commit && its.is_acquired && now < its.next_read) return nullptr;
        its.is_open = true;
        its.opened = now;
        if (commit) return commit;
        std::shared_ptr<step_head> read = job.make_step();
        read->kind = its.is_acquired ? step_kind::read : step_kind::acquire;
        read->slot = slot;
        its.is_acquiring = !its.is_acquired;
        return read;
    }

    /// A step that reads another owner's slot, and does not fence that owner.
    std::shared_ptr<const step_head> peek(const job_port& job, sink_slot slot,
                                          gossip::time_point now) {
        state& its = slots_[slot];
        if (its.is_open || now < its.retry) return nullptr;
        its.is_open = true;
        its.opened = now;
        std::shared_ptr<step_head> read = job.make_step();
        read->kind = step_kind::read;
        read->slot = slot;
        return read;
    }

    /// Whether a step is being retried, or has had no answer for `longest`.
    bool is_failing(gossip::time_point now, gossip::duration longest) const {
        return std::ranges::any_of(slots_, [&](const auto& each) {
            const state& its = each.second;
            if (its.pause == gossip::duration(0)) return its.is_open && now >= its.opened + longest;
            return its.is_open || now < its.retry + std::chrono::seconds(1);
        });
    }

    /// `is_waiting`: its owner cannot begin yet, and needs a recent key when it can.
    void answered(sink_slot slot, bool is_waiting, gossip::time_point now) {
        state& its = slots_[slot];
        its.is_open = false;
        its.is_acquired = its.is_acquired || std::exchange(its.is_acquiring, false);
        its.next_read = now + std::chrono::milliseconds(is_waiting ? 200 : 1000);
        its.pause = {};
    }
    void failed(sink_slot slot, gossip::time_point now) {
        state& its = slots_[slot];
        its.is_open = its.is_acquiring = false;
        its.pause = std::clamp<gossip::duration>(2 * its.pause, std::chrono::milliseconds(50),
                                                 std::chrono::seconds(1));
        its.retry = now + its.pause;
    }
    /// The slot is no longer owned here.
    void release(sink_slot slot) {
        state& its = slots_[slot];
        its.is_acquired = its.is_acquiring = false;
    }

private:
    struct state {
        bool is_open = false;
        bool is_acquiring = false;
        bool is_acquired = false;
        gossip::time_point opened{};
        gossip::time_point next_read{};
        gossip::time_point retry{};
        gossip::duration pause{};
    };

    std::map<sink_slot, state> slots_;
};
using sink_schedule = basic_sink_schedule<>;

} // namespace joinery::stream::detail
