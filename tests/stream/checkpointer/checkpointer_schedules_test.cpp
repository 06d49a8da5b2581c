// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Random options and faults. Short timeouts make generations race with commits and each other.
#include "simulation/seeds.hpp"

#include <cases.hpp>

namespace checkpointer_schedules_test {

using namespace checkpointer_simulation;

constexpr millis longest_fault = 10s;

void choose_settings(world& w) {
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

void split(world& w, millis length) {
    world::run_list left, right;
    for (const std::size_t run : w.those(health::well)) (w.one_in(2) ? left : right).push_back(run);
    w.cut(left, right);
    const bool is_one_way = w.one_in(2);
    if (!is_one_way) w.cut(right, left);
    ++w.seen[is_one_way ? "one-way partition" : "partition"];
    w.after(length, [&w] { w.heal(); });
}

void replace(world& w, const world::run_list& runs, health fault) {
    for (const std::size_t run : runs) w.strike(run, fault);
    w.start(runs.size());
}

void add_input(world& w, std::size_t run) {
    w.add_input(run, "added at " + std::to_string(w.now().count()));
    ++w.seen["added input"];
}

void disturb(world& w) {
    const world::run_list well = w.those(health::well);
    if (well.empty()) return;
    const std::size_t run = w.any_of(well);
    const millis length = w.between(100ms, w.one_in(2) ? 2s : longest_fault);
    switch (w.below(16)) {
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
        case 14: return add_input(w, run);
        default: return w.checkpointer_of(run).request_epoch();
    }
}

void play(world& w) {
    choose_settings(w);
    w.start(2 + w.below(4));
    if (w.one_in(4)) w.after(w.between(10s, 30s), [&w] { w.around.has_input = false; });
    while (w.now() < 40s) {
        w.run_for(w.between(0ms, w.one_in(2) ? 1s : 6s));
        disturb(w);
    }
    w.store.mishaps = 0;
    w.network.set_faults({.delay_max = 10ms});
    w.run_for(longest_fault);

    const millis limit = 20s;
    if (w.around.has_input) {
        w.await_commit(limit);
        w.await_commit(limit);
        w.finish(limit);
    } else { // a job that finishes while the store fails may leave garbage
        w.await(limit, "a worker never finishes", [&] { return w.have_all_exited(); });
        expect(w.stored().is_finished, "the job has not finished");
    }
}

void count(const world& w, counters& seen) {
    for (const auto& [what, times] : w.seen) seen[what] += times;
    seen["epoch"] += w.stored().epoch;
    seen["generation"] += w.stored().generation;
    seen["replayed record"] += w.around.reads - w.around.records();
    seen["lost datagram"] += w.network.counts().lost;
    seen["late datagram"] += w.network.counts().reordered;
    seen["restart"] += w.network.counts().restarts;
    for (const auto& each : w.stored().latest().groups)
        if (each.second.front().size() > 1) ++seen["group in several objects"];
}

TEST_CASE("under random faults each record reaches the sink once, and commits resume") {
    counters seen;
    const auto played = for_each_seed(0, joinery_test::share_of(100U), [&](world& w, auto) {
        play(w);
        count(w, seen);
    });
    if (played < 100) return;
    MESSAGE(seen["epoch"] << " epochs in " << seen["generation"] << " generations");
    for (const std::string what : {"lost datagram",
                                   "late datagram",
                                   "partition",
                                   "one-way partition",
                                   "restart",
                                   "frozen",
                                   "hung",
                                   "without_store",
                                   "stopped",
                                   "standby",
                                   "added input",
                                   "slow request",
                                   "refused request",
                                   "lost request",
                                   "late request",
                                   "lost reply",
                                   "head written unbeknown",
                                   "conflict",
                                   "submit before begin",
                                   "refused submission",
                                   "outdated restore",
                                   "replayed record",
                                   "unchanged group",
                                   "group in several objects",
                                   "transaction aborted",
                                   "transaction committed by a restore"})
        CHECK_MESSAGE(seen[what] > 0, what);
}

TEST_CASE("one seed gives the same datagrams and stored bytes") {
    const auto trace_of = [](std::uint64_t seed) {
        world w(seed);
        choose_settings(w);
        w.start(3);
        for (unsigned left = 3 + joinery_test::share_of(30U); left > 0; --left) {
            w.run_for(2s);
            disturb(w);
        }
        return std::pair(w.network.trace(), w.store.trace);
    };
    const auto first = trace_of(1);
    CHECK(first == trace_of(1));
    CHECK(first.second != trace_of(2).second);
}

} // namespace checkpointer_schedules_test
