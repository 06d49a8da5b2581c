// SPDX-License-Identifier: Apache-2.0
#pragma once

// Random options and faults. Short timeouts make generations race with commits and each other.

#include "seeds.hpp"

namespace checkpointer_simulation {

inline constexpr millis longest_fault = 10s;

inline void choose_settings(world& w) {
    w.options.key_groups = static_cast<std::uint32_t>(1 + w.below(16));
    w.options.min_members = 1 + w.below(2);
    w.options.keep = 1 + w.below(3);
    w.options.object_bytes = std::size_t{128} << w.below(4);
    w.options.interval = w.between(100ms, 1s);
    w.options.epoch_timeout = w.between(1s, 6s);
    w.options.head_timeout = w.between(1s, 6s);
    w.options.join_delay = w.between(10ms, 500ms);
    w.options.roll_call = w.between(200ms, 500ms);
    w.has_seeds = w.options.min_members > 1 || !w.one_in(3);
    w.around.resets = !w.one_in(3);
    w.around.restore_time = w.between(0ms, 600ms);
    w.around.snapshot_time = w.one_in(2) ? 0ms : 200ms;
    w.around.commit_time = w.one_in(2) ? 0ms : 1s;
    w.store.latency = w.between(0ms, 80ms);
    w.store.mishaps = w.below(5);
    w.network.set_faults({.loss = static_cast<std::uint32_t>(w.below(200)),
                          .duplication = 30,
                          .delay_max = w.one_in(4) ? 300ms : 20ms});
}

/// What makes a schedule long is drawn seldom.
inline void choose_slow_settings(world& w) {
    w.options.verify_interval = w.between(100ms, 3s);
    if (w.one_in(4)) w.options.head_read_interval = w.between(1s, 20s);
    if (w.one_in(8)) {
        w.options.interval = w.between(10s, w.one_in(4) ? 10min : 1min);
        ++w.seen["long interval"];
    }
    if (w.one_in(8)) {
        const auto timeout = std::chrono::ceil<millis>(stream::detail::epoch_timeout_of(w.options));
        w.around.restore_time = w.between(timeout, 3 * timeout);
        ++w.seen["slow restore"];
    }
}

inline void split(world& w, millis length) {
    world::run_list left, right;
    for (const std::size_t run : w.those(health::well)) (w.one_in(2) ? left : right).push_back(run);
    w.cut(left, right);
    const bool is_one_way = w.one_in(2);
    if (!is_one_way) w.cut(right, left);
    ++w.seen[is_one_way ? "one-way partition" : "partition"];
    w.after(length, [&w] { w.heal(); });
}

inline void replace(world& w, const world::run_list& runs, health fault) {
    for (const std::size_t run : runs) w.strike(run, fault);
    w.start(runs.size());
}

inline void add_input(world& w, std::size_t run) {
    w.add_input(run, (w.one_in(3) ? "added at " : "file of ") + std::to_string(w.now().count()));
    ++w.seen["added input"];
}

/// A worker that has yet to see its input in the head would add it again.
inline void forget_inputs(world& w, std::size_t run) {
    for (std::size_t each = 0; each < w.around.runs.size(); ++each)
        if (w.state_of(each) != health::dead && !w.clones.contains(each) &&
            w.checkpointer_of(each).status().generation != w.stored().generation)
            return;
    for (const auto& each : w.stored().latest().inputs) {
        if (!each.first.starts_with("file")) continue;
        w.around.judge.forgettable.insert(each.first);
        w.checkpointer_of(run).forget_input(each.first);
    }
}

/// Replaces each worker in turn. The new one starts before or after the old one's signal.
inline void roll_out(world& w, const world::run_list& runs) {
    const millis pause = w.between(0ms, longest_fault / (runs.size() + 1));
    millis time{0};
    for (const std::size_t run : runs) {
        w.after(time + w.between(0ms, pause), [&w] { w.start(); });
        w.after(time + w.between(0ms, pause), [&w, run] { w.strike(run, health::leaving); });
        time += pause;
    }
    ++w.seen["rollout"];
}

inline void disturb(world& w) {
    const world::run_list well = w.those(health::well);
    if (well.empty()) return;
    const std::size_t run = w.any_of(well);
    const millis length = w.between(100ms, w.one_in(2) ? 2s : longest_fault);
    if (w.one_in(3)) forget_inputs(w, run);
    switch (w.below(21)) {
        case 0: return w.restart(run);
        case 1: return replace(w, {run}, health::dead);
        case 2: return replace(w, {run}, health::leaving);
        case 3: return replace(w, well, w.one_in(2) ? health::dead : health::leaving);
        case 4: return well.size() > 3 ? w.strike(run, health::leaving) : w.start();
        case 5:
        case 6: return w.strike(run, health::frozen, length);
        case 7: return w.strike(run, health::hung, length);
        case 8: return w.strike(run, health::without_store, length);
        case 9: return w.suspend(w.has_store, length / 2);
        case 10: return w.suspend(w.around.has_sink, length / 4);
        case 11: return split(w, length);
        case 12: w.cut({run}, {w.any_of(well)}); return w.after(length, [&w] { w.heal(); });
        case 13: return w.fail(run);
        case 14:
        case 15: return add_input(w, run);
        case 16: return well.size() > 6 ? void() : roll_out(w, well);
        case 17: return w.start_on_clone();
        case 18: return w.lose_object(longest_fault);
        case 19: return w.strike(run, health::read_only, length);
        default: return w.checkpointer_of(run).request_epoch();
    }
}

inline void request_epochs(world& w) {
    for (const std::size_t run : w.those(health::well)) w.checkpointer_of(run).request_epoch();
    w.after(1s, [&w] { request_epochs(w); });
}

/// `adjust` may change the settings before any worker starts.
inline void play(world& w, const std::function<void()>& adjust = [] {}) {
    choose_settings(w);
    choose_slow_settings(w);
    adjust();
    w.start(2 + w.below(4));
    if (w.one_in(4)) w.after(w.between(10s, 30s), [&w] { w.around.has_input = false; });
    while (w.now() < 40s) {
        w.run_for(w.between(0ms, w.one_in(2) ? 1s : 6s));
        disturb(w);
    }
    w.store.mishaps = 0;
    w.network.set_faults({.delay_max = 10ms});
    w.run_for(longest_fault);

    // A quick restore adds nothing to the limit.
    const millis limit = 20s + 6 * std::chrono::floor<std::chrono::seconds>(w.around.restore_time);
    if (w.around.has_input) {
        w.await_commit(limit + std::chrono::floor<std::chrono::seconds>(w.options.interval));
        if (w.options.interval > 1s) request_epochs(w);
        w.await_commit(limit);
    }
    for (const auto& each : w.clones) w.strike(each.first, health::dead);
    if (w.around.has_input) {
        w.finish(limit);
    } else { // a job that finishes while the store fails may leave garbage
        w.await(limit, "a worker never finishes", [&] { return w.have_all_exited(); });
        expect(w.stored().is_finished, "the job has not finished");
    }
}

} // namespace checkpointer_simulation
