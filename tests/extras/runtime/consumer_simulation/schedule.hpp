// SPDX-License-Identifier: Apache-2.0
#pragma once

// Random options and passing faults, and the bound on a record's wait that the guide states.

#include "deadlines.hpp"
#include "producers.hpp"
#include "world.hpp"

namespace consumer_simulation {

inline constexpr millis longest_fault = 6s;
/// A generation of this age has all its failover copies.
inline constexpr millis settling_time = 31s;
inline constexpr std::size_t max_partitions = 4;

/// Whether the job has windows, a running total, queries, rates and timers by the clock.
enum class aggregates : std::uint8_t { never, from_the_start, after_a_rollout };

inline extras::consumer_options with_idle(extras::consumer_options timing, millis idle,
                                          bool follows_clock = false) {
    timing.idle = idle;
    timing.idle_follows_clock = follows_clock;
    return timing;
}

class schedule : public world {
public:
    schedule(std::uint64_t seed, aggregates when, bool draws_copies)
        : world(seed), has_aggregates_(when != aggregates::never), draws_copies_(draws_copies) {
        choose_settings();
        if (has_aggregates_) prepare_aggregates(when);
        if (draws_copies_) prepare_copies();
        writers.start();
        run_for(between(0ms, 3s)); // a backlog
        for (std::size_t count = 1 + below(3); count > 0; --count) start(current_);
    }

    producers writers{*this, around};

    /// Ends with three workers of one program, which have caught up.
    void play_passing_faults(millis length) {
        if (running().size() > 1) sometimes_settle();
        for (const millis end = now() + length; now() < end; disturb())
            run_for(between(0ms, one_in(2) ? 1s : 4s));
        link.has_mishaps = false;
        network.set_faults({.delay_max = 10ms});
        run_for(longest_fault);
        around.throws_once = false;
        // The older program would never read or end the input that the newer one has added.
        current_.is_newer = current_.is_newer || !sink.audit_history.empty();
        current_.has_aggregates = has_aggregates_;
        for (const std::size_t node : running())
            if (workers[node].runs != current_) stop(node);
        while (running().size() < 3) start(current_);
        await_recovery();
        sometimes_settle();
    }
    /// After many failures, a new worker waits up to five minutes to join.
    void await_recovery() {
        await(6min, "the workers never form a generation", [this] { return are_all_members(); });
        await(1min, "the job never catches up", [this] { return is_on_time(output_bound()); });
        run_for(output_bound() + 1s); // a partition may have been added
        await(1min, "the job never catches up",
              [this] { return are_all_members() && is_on_time(output_bound()); });
    }
    void restart(std::size_t node) {
        if (has_copies()) ++seen["kill with copies"];
        kill(node);
        start(current_);
    }
    /// Replaces all workers at once, with a program that has these options.
    void deploy(const extras::consumer_options& timing) {
        for (const std::size_t node : running()) kill(node);
        around.timing = timing;
        while (running().size() < 3) start(current_);
        await(3min, "the workers never form a generation", [this] { return are_all_members(); });
    }
    void add_worker() { start(current_); }
    void replace(std::size_t node) {
        start(current_);
        stop(node);
    }
    /// Whether a stream may hold up the windows for a timeout, although nothing has failed.
    bool may_hold_up_windows() const {
        if (around.timing.idle == 0ms) return !around.has_table || !writers.silent.empty();
        return !around.has_table && writers.transaction_time != 0ms;
    }

    /// From a record's commit to its row, without a fault: two intervals, the time that the source,
    /// the store and the sink take, and in a join two transactions of the other topic's producer.
    /// With rates it also waits for two of their fetches, and after a gap in a stream for one more
    /// transaction.
    millis output_bound() const {
        const millis rates = has_aggregates_ ? around.rates.staleness : 0ms;
        return 1s + 2 * (std::chrono::ceil<millis>(options.interval) + rates) +
               (around.has_table ? 2 : 3) * writers.transaction_time;
    }
    /// For this long all key groups but one must have each row within the bound.
    void expect_progress(millis length, millis bound, std::optional<std::uint32_t> except = {}) {
        for (const millis end = now() + length; now() < end; run_for(100ms))
            expect(is_on_time(bound, except), "output is later than the guide promises");
    }
    /// Ends the inputs, and expects all rows.
    void finish() {
        writers.stop();
        for (topic& each : around.topics) each.is_complete = true;
        await(3min, "the job never finishes", [this] { return have_all_exited(); });
        for (const input_id& input : around.inputs()) {
            expect(sink.next_record(input) == nullptr, "a record has no row");
            expect(!sink.next_timer(input.second), "a timer has not fired");
            expect(sink.next_row(input.second) == nullptr, "a committed row is not delivered");
        }
        expect(!commits.aggregates().next_window_end(), "a window has not come");
    }
    /// Retention removes a record before anybody has read it.
    void lose_records(input_id input) {
        partition_log& log = around.log_of(input);
        writers.write(input);
        log.first = log.stable_end();
    }

protected:
    /// Leaves the settings, the producers and the workers to a scene.
    schedule() : world(1), has_aggregates_(true) {}

    bool are_all_members() const {
        const std::vector<std::size_t> nodes = running();
        return std::ranges::all_of(nodes, [&](std::size_t node) {
            const stream::checkpointer_status status = network.engine(node).status();
            return status.phase == stream::checkpointer_phase::running &&
                   status.members.size() == nodes.size();
        });
    }

private:
    void choose_settings() {
        options.interval = between(200ms, 1s);
        options.epoch_timeout = between(6s, 8s);
        options.head_timeout = between(1s, 4s);
        options.join_delay = between(10ms, 500ms);
        options.roll_call = between(200ms, 500ms);
        network.set_faults({.loss = static_cast<std::uint32_t>(below(100)), .delay_max = 20ms});

        around.first_partitions = 1 + below(3);
        for (topic& each : around.topics) each.partitions.resize(around.first_partitions);
        around.has_table = one_in(2);
        around.timing.delay = one_in(2) ? 0ms : 500ms;
        around.timing.accept_loss = one_in(3);
        writers.age = one_in(2) ? 0ms : 1h;
        if (writers.age == 0ms && one_in(2)) around.timing = with_idle(around.timing, 2s, true);
        // Beside a table, a program without aggregates has no input to follow but the clock.
        if (one_in(4) && (writers.age == 0ms || !around.has_table))
            around.timing = with_idle(around.timing, 2s);
        if (one_in(2)) writers.transaction_time = between(200ms, 2s);
        writers.always_aborts = one_in(8);
        writers.has_quiet_profiles = one_in(4);
        if (one_in(4)) writers.silent.emplace(clicks, 0);
        if (writers.transaction_time != 0ms && writers.age != 0ms) ++seen["busy producer"];
    }
    void prepare_aggregates(aggregates when) {
        options.verify_interval = between(100ms, 500ms);
        around.window_size = between(500ms, 3s);
        if (!one_in(3)) around.summary_bytes = one_in(2) ? 600 : 2000;
        if (around.has_table && one_in(2)) grow_table_after_commit();
        writers.start_rates();

        current_.has_aggregates = when == aggregates::from_the_start;
        if (!current_.has_aggregates) {
            after(between(4s, 14s), [this] { adopt_aggregates(); });
        } else if (one_in(2)) {
            for (std::uint32_t partition = 0; partition < around.first_partitions; ++partition)
                writers.write_history({clicks, partition}, 24h, below(60));
            ++seen["a day's backlog"];
        }
    }
    /// A new job refuses topics that differ in their partitions.
    void grow_table_after_commit() {
        if (!commits.has_commit()) return after(100ms, [this] { grow_table_after_commit(); });
        if (around.topics[profiles].partitions.size() < max_partitions)
            around.topics[profiles].partitions.emplace_back();
    }
    void prepare_copies() {
        if (one_in(2)) around.copy_time = usual_copy_time_ = between(1ms, 30ms);
        if (one_in(5))
            after(between(2s, 12s), [this] { switch_copies(); });
        else
            draw_copies();
    }
    void draw_copies() {
        const copies kept = one_in(3) ? copies::for_rescales : copies::for_failover;
        set_copies(kept, between(100ms, one_in(3) ? 2s : 20s));
        options.failover_budget_bytes = one_in(3) ? std::optional(below(50'000)) : std::nullopt;
    }
    /// In a younger generation, members keep only the failover copies that they happen to have.
    void sometimes_settle() {
        if (!options.has_failover_copies || !one_in(5)) return;
        run_for(settling_time);
        if (has_copies()) ++seen["settled failover copies"];
    }

    bool is_on_time(millis bound, std::optional<std::uint32_t> except = {}) {
        // Otherwise the guide makes no promise for timers that no later click fires.
        const bool follows_clock = around.timing.idle_follows_clock &&
                                   (around.has_table || writers.transaction_time == 0ms);
        const millis due = start_of_run + now() - around.timing.idle - around.timing.delay - bound;
        for (const input_id& input : around.inputs()) {
            if (input.second == except) continue;
            const log_entry* record = sink.next_record(input);
            if (record != nullptr && record->committed + bound < now()) return false;
            const auto timer_time = sink.next_timer(input.second);
            if (follows_clock && timer_time && millis(*timer_time) < due) return false;
        }
        if (!has_aggregates_) return true;
        return are_clocks_and_answers_on_time(*this, bound) &&
               (except || are_windows_on_time(*this, writers, bound + 1s));
    }

    void disturb() {
        if (running().empty()) return start(current_);
        const std::vector<std::size_t> nodes = running();
        const std::size_t node = nodes[below(nodes.size())];
        const millis length = between(100ms, one_in(2) ? 2s : longest_fault);
        std::map<std::string, std::function<void()>> faults{
            {"kill", [&] { restart(node); }},
            {"rescale", [&] { nodes.size() > 2 ? stop(node) : start(current_); }},
            {"freeze", [&] { freeze(node, length); }},
            {"store outage", [&] { suspend(has_store, length / 2); }},
            {"sink outage", [&] { suspend(link.is_reachable, length); }},
            {"broker outage", [&] { suspend(around.topics[below(3)].is_reachable, length); }},
            {"exception", [&] { around.throws_once = true; }},
            {"malformed clicks", [&] { suspend(writers.has_sound_clicks, length); }},
            {"slow handlers", [&] { slow_down(length); }},
            {"rollout", [&] { switch_program(nodes); }},
            {"canary", [&] { try_canary(length); }},
            {"growth", [&] { grow(length); }},
            {"retention", [&] { trim(); }}};
        if (has_aggregates_)
            faults["rates outage"] = [&] { suspend(around.rates.is_reachable, length); };
        if (has_aggregates_ || draws_copies_) {
            faults["lost objects"] = [&] { lose_objects(3, length); };
            faults["rollback"] = [&] { roll_back_after(between(1s, longest_fault)); };
        }
        const auto& [name, inflict] = *std::next(faults.begin(), long(below(faults.size())));
        log(name);
        ++seen[name];
        inflict();
        if (draws_copies_) disturb_copies(length);
    }
    /// These come on top of the other faults.
    void disturb_copies(millis length) {
        if (one_in(12)) switch_copies();
        if (!one_in(5)) return;
        log("slow copies");
        around.copy_time = between(100ms, 1500ms);
        after(length, [this] { around.copy_time = usual_copy_time_; });
    }
    /// A rolling update of the options. It may miss a worker, which then differs for good.
    void switch_copies() {
        const bool removes = options.warm_up_timeout && one_in(2);
        removes ? set_copies(copies::none, {}) : draw_copies();
        std::vector<std::size_t> nodes = running();
        if (nodes.size() > 4) return;
        if (nodes.size() > 1 && one_in(2)) nodes.erase(nodes.begin() + long(below(nodes.size())));
        ++seen[removes ? "rollout that removes the options" : "rollout that sets the options"];
        roll_out(nodes);
    }
    void slow_down(millis length) {
        around.call_time = between(1ms, 300ms);
        after(length, [this] { around.call_time = 0ms; });
    }
    void switch_program(const std::vector<std::size_t>& nodes) {
        if (nodes.size() > 4) return;
        current_.is_newer = !current_.is_newer;
        ++seen[current_.is_newer ? "upgrade" : "downgrade"];
        roll_out(nodes);
    }
    void adopt_aggregates() {
        current_.has_aggregates = true;
        ++seen["adoption"];
        roll_out(running());
    }
    /// Replaces each worker with one of the current program.
    void roll_out(const std::vector<std::size_t>& nodes) {
        const millis pause = between(0ms, longest_fault / (nodes.size() + 1));
        millis time{0};
        for (const std::size_t node : nodes) {
            after(time + between(0ms, pause), [this, runs = current_] { start(runs); });
            after(time + between(0ms, pause), [this, node] { stop(node); });
            time += pause;
        }
    }
    void try_canary(millis length) {
        const bool has_aggregates = has_aggregates_ && !one_in(3);
        start({true, has_aggregates, has_aggregates && !one_in(4)});
        after(length, [this, node = workers.size() - 1] { kill(node); });
    }
    /// The tables grow before the stream.
    void grow(millis length) {
        if (!commits.has_commit()) return;
        if (around.topics[profiles].partitions.size() == max_partitions) return;
        add_partition(profiles);
        after(length, [this] { add_partition(clicks); });
        // Until each key group has seen that topic, a new partition counts as one of its first.
        if (around.first_audited.size() == around.topics[audit].partitions.size() &&
            sink.delivered({audit, 0}) != 0 && current_.is_newer && are_all_newer_members()) {
            around.first_audited[static_cast<std::uint32_t>(around.first_audited.size())] = 0;
            around.topics[audit].partitions.emplace_back();
            ++seen["growth of the added topic"];
        }
    }
    void add_partition(origin source) {
        std::deque<partition_log>& partitions = around.topics[source].partitions;
        partitions.emplace_back();
        if (!has_aggregates_ || one_in(3)) return;
        writers.write_history({source, static_cast<std::uint32_t>(partitions.size() - 1)}, 20s, 10);
        ++seen["new partition with old records"];
    }
    void roll_back_after(millis length) {
        if (!pin()) return;
        after(length, [this] {
            roll_back();
            unpin();
        });
    }
    bool are_all_newer_members() const {
        const auto is_older = [](const process& each) {
            return !each.is_dead && !each.runs.is_newer;
        };
        if (std::ranges::any_of(workers, is_older) || !are_all_members()) return false;
        const stream::checkpointer_status status = network.engine(running().front()).status();
        return !status.epochs.empty() && status.epochs.front().generation == status.generation;
    }
    /// Removes the records that have rows, or with accept_loss any.
    void trim() {
        if (commits.savepoint()) return; // a rollback needs the records
        for (const input_id& input : around.inputs()) {
            partition_log& log = around.log_of(input);
            const std::uint64_t delivered = sink.delivered(input);
            if (around.timing.accept_loss && delivered != 0 && !log.open_from && one_in(2))
                lose_records(input);
            else
                log.first = std::max(log.first, delivered);
        }
    }

    bool has_aggregates_; ///< at the latest once the passing faults are over
    version current_;     ///< of the workers that start now
    bool draws_copies_ = false;
    millis usual_copy_time_{0};
};

} // namespace consumer_simulation
