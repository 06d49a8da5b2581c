// SPDX-License-Identifier: Apache-2.0
#pragma once

// Faults that stay. Where the manual promises progress, rows must come within its bound. Elsewhere
// /status must name the cause within one timeout, while the other key groups go on.

#include "schedule.hpp"

namespace consumer_simulation {

/// The wait for a commit that the checkpointer's reference allows after a fault.
inline millis recovery_bound(schedule& w) {
    const gossip::duration timeout = w.network.engine(w.running().front()).status().timeout;
    return std::chrono::ceil<millis>(5 * timeout + w.options.head_timeout +
                                     20 * w.options.roll_call);
}

/// With a key group, only that one may stand still.
inline void expect_problem(schedule& w, const std::string& event, const std::string& words,
                           std::optional<std::uint32_t> group) {
    const millis timeout = std::chrono::ceil<millis>(stream::detail::epoch_timeout_of(w.options));
    const auto wait = [&](millis length) {
        group ? w.expect_progress(length, w.output_bound(), group) : w.run_for(length);
    };
    wait(w.output_bound() + timeout);
    for (int left = 10; left > 0; --left) {
        expect(w.shows(event, words), "no problem on /status names the cause");
        wait(timeout / 5);
    }
}

inline std::uint32_t any_group(schedule& w) {
    return static_cast<std::uint32_t>(w.below(w.around.first_partitions));
}

inline void quiet_stream(schedule& w) {
    w.writers.silent.emplace(clicks, any_group(w));
    w.expect_progress(10s, w.output_bound());
    w.finish();
}

inline void cut_link(schedule& w) {
    const std::vector<std::string> members = w.network.engine(w.running()[0]).status().members;
    const std::size_t leader = std::stoul(members.front().substr(1));
    const std::size_t follower = std::stoul(members.back().substr(1));
    const std::size_t direction = w.below(3);
    if (direction != 0) w.network.cut(leader, follower);
    if (direction != 1) w.network.cut(follower, leader);
    const millis bound = recovery_bound(w) + w.output_bound();
    w.expect_progress(bound + 10s, bound);
    w.finish();
}

inline void worker_without_store(schedule& w) {
    const std::size_t node = w.running()[w.below(3)];
    w.workers[node].has_store = false;
    const millis bound = recovery_bound(w) + w.output_bound();
    w.expect_progress(bound + 10s, bound);
    w.kill(node);
    w.finish();
}

/// The job falls behind, but commits go on, and no epoch times out.
inline void slow_handlers(schedule& w) {
    const auto generation = [&] { return w.network.engine(w.running()[0]).status().generation; };
    const std::uint64_t before = generation();
    w.writers.silent.clear();
    w.around.call_time = 1500ms;
    for (int left = 5; left > 0; --left)
        w.await(w.output_bound() + 4 * w.around.call_time, "slow handlers hold up the output",
                [&, rows = w.sink.rows] { return w.sink.rows > rows; });
    expect(generation() == before, "slow handlers make an epoch time out");
    w.around.call_time = 0ms;
    w.finish();
}

/// Also of a partition that has always been empty.
inline void lost_records(schedule& w) {
    const input_id input(clicks, w.writers.silent.contains({clicks, 0}) ? 0 : any_group(w));
    w.lose_records(input);
    if (w.around.timing.accept_loss) {
        w.expect_progress(10s, w.output_bound());
        return w.finish();
    }
    expect_problem(w, "input_stopped", w.around.name_of(input), input.second);
}

/// A compacted topic is refilled later, with a marker where the last record was.
inline void recreated_topic(schedule& w) {
    const input_id input(profiles, any_group(w));
    if (w.sink.delivered(input) == 0) return w.finish();
    partition_log& log = w.around.log_of(input);
    w.writers.silent.insert(input);
    log.replacement = std::make_unique<partition_log>();
    w.after(w.between(1s, 10s), [&log, now = w.now()] {
        log.replacement->entries.resize(log.end());
        log.replacement->entries.push_back({true, now, now, 0, "another", "topic"});
    });
    expect_problem(w, "input_stopped", w.around.name_of(input), input.second);
    for (const std::size_t node : w.running()) w.restart(node);
    w.await(recovery_bound(w), "a restart hides a recreated topic",
            [&] { return w.shows("input_stopped", w.around.name_of(input)); });
    w.run_for(10s);
}

inline void open_transaction(schedule& w) {
    const input_id input(profiles, any_group(w));
    w.writers.write(input, true);
    w.writers.silent.insert(input);
    expect_problem(w, "input_stalled", w.around.name_of(input), input.second);
    w.finish();
}

inline void broker_away(schedule& w) {
    w.around.topics[clicks].is_reachable = false;
    expect_problem(w, "input_stalled", "clicks/", {});
    w.around.topics[clicks].is_reachable = true;
    w.await_recovery();
    w.finish();
}

inline void sink_away(schedule& w) {
    w.writers.silent.clear();
    w.writers.write({clicks, 0});
    w.link.is_reachable = false;
    w.await(w.output_bound() +
                std::chrono::ceil<millis>(stream::detail::epoch_timeout_of(w.options)),
            "no problem on /status names the sink", [&] { return w.shows("sink_failed", "sink"); });
    if (w.one_in(2)) w.after(w.between(0s, 15s), [&w] { w.restart(w.running()[0]); });
    w.run_for(20s);
    w.link.is_reachable = true;
    w.await_recovery();
    w.finish();
}

inline void poison_record(schedule& w) {
    const input_id input(clicks, any_group(w));
    const std::uint64_t offset = w.around.log_of(input).end();
    w.around.poison = {input, offset};
    w.writers.write(input);
    expect_problem(w, "handler_failed",
                   "offset " + std::to_string(offset) + " of the input " + w.around.name_of(input),
                   {});
    w.around.poison.reset();
    w.await_recovery();
    w.await(10s, "a problem outlasts its cause", [&] { return !w.shows("handler_failed", ""); });
    w.finish();
}

/// A new worker can read the head, but no object. A rollout would wait for it to be ready.
inline void unreadable_objects(schedule& w) {
    const std::size_t node = w.workers.size();
    w.add_worker();
    w.workers[node].can_read_objects = false;
    const millis bound = recovery_bound(w) + w.output_bound();
    w.expect_progress(bound, bound);
    for (int left = 10; left > 0; --left) {
        expect(!w.status_of(node).unready_cause.empty(), "a worker that cannot read is ready");
        w.expect_progress(3s, w.output_bound());
    }
    w.workers[node].can_read_objects = true;
    w.await_recovery();
    w.finish();
}

/// No disk has room for a failover copy.
inline void small_disks(schedule& w) {
    w.set_copies(copies::for_failover, 5s);
    w.options.failover_budget_bytes = 1;
    w.deploy(w.around.timing);
    w.await_recovery();
    const auto played = w.seen["copy played"]; // an empty journal fits, and is never played
    w.expect_progress(settling_time + 5s, w.output_bound());
    expect(w.seen["copy played"] == played, "a failover copy exceeds the budget");
    const auto says_so = [&](std::size_t node) {
        return std::ranges::count(w.status_of(node).problem_events, "copies_missing") != 0;
    };
    expect(std::ranges::any_of(w.running(), says_so), "no problem names the missing copies");
    w.kill(w.running()[w.below(3)]);
    const millis bound = recovery_bound(w) + w.output_bound();
    w.expect_progress(bound + 5s, bound);
    w.finish();
}

/// A rollout with a new field in the totals is taken back, and one of its workers stays longer.
inline void withdrawn_field(schedule& w) {
    for (const std::size_t node : w.running()) {
        version wider = w.workers[node].runs;
        wider.has_new_field = true;
        w.start(wider);
        w.stop(node);
    }
    w.await_recovery();
    for (const std::size_t node : w.running()) {
        w.add_worker();
        w.one_in(2) ? w.stop(node) : w.kill(node);
        w.run_for(15s);
    }
    w.finish();
}

/// Without new records nothing is rewritten by chance, so only a repair helps.
inline void lost_checkpoint(schedule& w) {
    w.writers.stop();
    w.run_for(2 * w.output_bound());
    w.lose_objects(1, forever);
    w.await(20s, "a damaged checkpoint is not repaired", [&] { return w.is_checkpoint_whole(); });
    for (const std::size_t node : w.running()) w.restart(node);
    w.finish();
}

} // namespace consumer_simulation
