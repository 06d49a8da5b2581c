// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../archive_request.hpp"
#include "../worker/wait_list.hpp"
#include "live_partition.hpp"
#include "partition_reader.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace joinery::stream::detail {

/// A live_run's bookkeeping for an owned partition, before and after its takeover.
template <class = void> // so that only a program with a worker compiles it
struct partition_owner {
    using time_point = gossip::time_point;
    static constexpr std::uint64_t any = ~std::uint64_t{0};

    explicit partition_owner(std::uint32_t p) : reader(p) {}

    void start(std::uint32_t p, live_partition&& found, bool has_input_changed, time_point now) {
        running.emplace(std::move(found));
        started_at = now;
        reader = partition_reader(p, has_input_changed);
        goal = {};
    }

    /// Whether the source is yet to be told where the partition goes on.
    bool is_starting() const { return running && !running->stopped() && !reader.is_positioned(); }
    /// Whether it must not start without the other partitions' bookmarks, which show that a file
    /// has moved here. One that has read before has its own to go by, so it waits only briefly.
    bool needs_all_keys(time_point now) const {
        return is_starting() &&
               (now < started_at + std::chrono::seconds(2) ||
                (running->state().at().offset == 0 && running->files_to_replay().empty()));
    }

    /// Records why the partition is blocked, if it is.
    void note_waits(std::uint32_t p, const live_context& in, bool is_backpressured,
                    wait_list& waits) const {
        if (is_unreachable) waits.note(wait_reason::source, p, wait_list::soon);
        if (!running) {
            if (is_lost)
                waits.note(wait_reason::state_lost, p, wait_list::at_once, problem);
            else if (key)
                waits.note(wait_reason::takeover, p, wait_list::if_long,
                           "it needs its checkpoint, the shards or another job_version");
        } else if (running->stopped()) {
            waits.note(wait_reason::stopped, p, wait_list::soon, running->problem());
        } else if (running->next_step() || running->has_ended()) {
            return;
        } else if (running->report().number == 0) {
            waits.note(wait_reason::takeover, p, wait_list::if_long, "the replay is not done");
        } else if (in.is_handing_over) {
            waits.note(wait_reason::takeover, p, wait_list::if_long,
                       "this worker has handed it over");
        } else if (is_backpressured || !running->accepts_records(in)) {
            waits.note(wait_reason::checkpoint, p, wait_list::if_long);
        }
    }

    /// Call it after each feed. The goal keeps moving briefly after the reader has caught up, since
    /// polling the source's metadata can seal more panes.
    void update_goal(time_point now) {
        if (!reader.has_caught_up() || running->report().number == 0 || goal.is_final) return;
        const time_point since = goal.since.value_or(now);
        goal = {since, running->state().number(), running->state().at().offset,
                now >= since + std::chrono::milliseconds(500)};
    }
    /// Whether the sink has all that the source had when the reader caught up.
    bool has_reached_goal() const {
        if (!running) return false;
        if (running->has_ended() && !running->next_step()) return true;
        return goal.is_final && running->report().number >= goal.mark &&
               running->report().offset >= goal.offset;
    }

    struct catch_up {
        std::optional<time_point> since;
        std::uint64_t mark = 0;
        std::uint64_t offset = 0;
        bool is_final = false;
    };

    std::optional<live_partition> running;
    partition_reader reader;
    catch_up goal;
    time_point started_at{};
    bool is_unreachable = false; ///< its source
    time_point next_report{};
    std::optional<time_point> step_sent_at; ///< when its last step went to the sink
    archive_object base;                    ///< of the sink's key
    // The newest checkpoint that
    std::uint64_t confirmed = 0;  ///< this owner has made and the sink has confirmed
    std::uint64_t replicated = 0; ///< is stable; any, if no copies are to be expected
    std::uint64_t uploaded = any; ///< an archive has
    std::uint64_t archived = any; ///< is both
    // Until the takeover succeeds:
    std::optional<sink_key> key;
    time_point key_since{};
    time_point key_read_at{}; ///< the sink had the key at that time or later
    std::optional<time_point> problem_since;
    std::string problem;
    bool is_lost = false; ///< the problem has outlasted its timeout
    bool is_unrecoverable = false;
};

} // namespace joinery::stream::detail
