// SPDX-License-Identifier: Apache-2.0
#pragma once

// What the options warm_up_timeout and has_failover_copies promise, under the schedules' oracles.

#include "schedule.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

namespace consumer_simulation {

/// A job with aggregates and without faults, whose state is far larger than an epoch's changes.
class scene : public schedule {
public:
    static constexpr std::size_t group_bytes = 100'000;
    static constexpr millis timeout = 12s;

    scene(std::size_t members, copies kept) {
        options.interval = 500ms;
        options.join_delay = options.roll_call = 200ms;
        options.key_groups = max_partitions;
        set_copies(kept, timeout);
        link.has_mishaps = false;
        around.has_table = true;
        around.first_partitions = max_partitions;
        for (topic& each : around.topics) each.partitions.resize(max_partitions);
        for (std::uint32_t group = 0; group < max_partitions; ++group) fill(group);
        writers.start();
        writers.start_rates();
        while (workers.size() < members) add_worker();
        await_recovery();
    }

    std::size_t add_worker() {
        start({.has_aggregates = true});
        return workers.size() - 1;
    }
    /// Returns the bytes that all members have fetched in their restores.
    std::uint64_t await_members(millis limit) {
        await(limit, "the members do not change in time", [this] { return are_all_members(); });
        std::uint64_t bytes = 0;
        for (const std::size_t node : running()) bytes += status_of(node).restore_bytes;
        return bytes;
    }
    void expect_warm_restore() {
        expect(await_members(timeout * 2 / 3) < group_bytes / 2,
               "a restore fetches more than the last appends");
    }
    /// For this long the rescale must wait for the worker, while rows come as usual.
    void expect_wait_for(std::size_t node, millis length) {
        const auto is_awaited = [&] { return status_of(0).warming_up.contains(name_of(node)); };
        const std::uint64_t generation = status_of(0).generation;
        await(timeout, "no plan names the cold worker", is_awaited);
        expect_progress(length, output_bound());
        expect(is_awaited() && status_of(0).generation == generation,
               "a cold worker counts as warm");
    }

private:
    void fill(std::uint32_t group) {
        constexpr std::size_t count = 50;
        for (std::size_t index = 0; index < count; ++index) {
            writers.write({profiles, group});
            log_entry& added = around.log_of({profiles, group}).entries.back();
            added.key = "absent user " + std::to_string(index);
            added.value.assign(group_bytes / count, 'p');
        }
    }
};

inline void cold_join() {
    scene w(1, copies::none);
    w.add_worker();
    expect(w.await_members(scene::timeout) > 2 * scene::group_bytes, "the state is too small");
}

inline void warm_join_and_stop() {
    scene w(1, copies::for_rescales);
    w.around.copy_time = 400ms;
    const std::size_t joiner = w.add_worker();
    w.expect_wait_for(joiner, 3s);
    w.around.copy_time = 0ms;
    w.expect_warm_restore();
    w.await_recovery();

    w.around.copy_time = 200ms;
    w.stop(0);
    w.expect_wait_for(joiner, 3s);
    w.around.copy_time = 0ms;
    w.expect_warm_restore();
    w.finish();
}

/// Each worker checks that its reads, rows, answers and deliveries are of its own groups.
inline void kill_with_failover_copies() {
    scene w(3, copies::for_failover);
    w.run_for(settling_time);
    std::uint32_t copied = 0;
    for (const std::size_t node : w.running()) copied += w.status_of(node).copied_groups;
    expect(copied == w.options.key_groups, "not each key group has one copy");

    w.seen.clear();
    w.expect_progress(4s, w.output_bound());
    for (const char* what : {"copy played", "query", "query for another worker", "timer",
                             "timer by the clock", "window"})
        expect(w.seen[what] > 0, "a part of the consumer is idle beside the copies");

    w.kill(0);
    w.expect_warm_restore();
    w.finish();
}

inline void joiner_that_never_gets_warm() {
    scene w(1, copies::for_rescales);
    w.around.copy_time = 1s;
    w.expect_wait_for(w.add_worker(), scene::timeout - 1s);
    w.await_members(5s);
    expect(w.seen["warm-up timed out"] == 1, "no warning tells of the timeout");
    w.finish();
}

/// The joiner reaches the end that the rates had at its start, and falls behind those that follow.
inline void joiner_behind_rates(const rates_handicap& handicap) {
    scene w(1, copies::for_rescales);
    const std::size_t joiner = w.add_worker();
    rates_handicap& its = w.workers[joiner].program->handicap;
    its = handicap;
    w.writers.write_rates(100);
    w.after(500ms, [&w] { w.writers.write_rates(1000); });
    w.expect_wait_for(joiner, 3s);
    its = {};
    w.expect_warm_restore();
    w.finish();
}

/// After a restore, no member would call a handler until the rates are back.
inline void joiner_without_rates() {
    scene w(1, copies::for_rescales);
    const std::size_t joiner = w.add_worker();
    while (!w.network.engine(joiner).has_joined()) w.run_for(10ms);
    w.workers[joiner].program->handicap.is_cut_off = true;
    w.expect_wait_for(joiner, 3s);
    w.workers[joiner].program->handicap.is_cut_off = false;
    w.expect_warm_restore();
    w.finish();
}

inline void member_with_slow_copies() {
    constexpr millis length = 4s;
    scene w(2, copies::for_rescales);
    w.around.copy_time = 300ms;
    w.stop(0);
    w.seen.clear();
    w.run_for(length);
    const millis spent = w.around.copy_time * w.seen["copy played"];
    expect(spent <= length / 2 + w.around.copy_time, "copies take over half of a member's time");
    expect(spent >= length / 3, "a member neglects its copies");
}

} // namespace consumer_simulation
