// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "simulation/keyed_tables.hpp"
#include "simulation/lasting_faults.hpp"

#include <cases.hpp>

namespace checkpointer_schedules_test {

using namespace checkpointer_simulation;

void count(const world& w, counters& seen) {
    for (const auto& [what, times] : w.seen) seen[what] += times;
    for (const std::string& name : w.around.judge.forgettable)
        if (!w.stored().inputs.contains(name)) ++seen["forgotten input"];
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
                                   "forgotten input",
                                   "long interval",
                                   "slow restore",
                                   "rollout",
                                   "read_only",
                                   "logged store_differs",
                                   "logged object_damaged",
                                   "repaired group",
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

TEST_CASE("under a fault that stays, commits resume within the bound, or a worker says why not") {
    counters seen;
    const auto played = for_each_seed(0, 1 + joinery_test::share_of(95U), [&](world& w, auto seed) {
        play_lasting(w, lasting_faults.at(seed % lasting_faults.size()));
        count(w, seen);
    });
    for (const auto& [what, times] : seen)
        if (what.starts_with("lasting") && played > 100) MESSAGE(what << ": " << times);
    if (played < 96) return;
    for (const lasting_fault& each : lasting_faults) {
        const std::string name = std::string("lasting ") + each.name;
        CHECK_MESSAGE(seen[name + ", overcome"] + seen[name + ", named"] > 0, name);
    }
}

void change_as_planned(world& w) {
    const world::run_list well = w.those(health::well);
    if (well.empty()) return w.start(1 + w.below(3));
    switch (w.below(well.size() > 5 ? 4 : 8)) {
        case 0: return w.strike(w.any_of(well), health::leaving);
        case 1: return w.strike(well.back(), health::leaving);
        case 2: return replace(w, well, health::leaving);
        case 3: return add_input(w, w.any_of(well));
        case 4: return roll_out(w, well);
        default: return w.start();
    }
}

TEST_CASE("starts and stops in any order replay nothing, and wait for no timeout") {
    for_each_seed(0, 1 + joinery_test::share_of(30U), [](world& w, auto) {
        w.options.min_members = 1 + w.below(2);
        w.options.interval = w.between(100ms, w.one_in(3) ? 10min : 1s);
        w.options.join_delay = w.between(10ms, 2s);
        if (w.one_in(4)) w.options.head_read_interval = 1min;
        w.has_seeds = w.options.min_members > 1 || w.one_in(2);
        w.around.restore_time = w.between(0ms, w.one_in(16) ? 1min : 1s);
        w.around.snapshot_time = w.between(0ms, 200ms);
        w.around.commit_time = w.between(0ms, 500ms);
        w.store.latency = w.between(0ms, 150ms);
        while (w.now() < 30s) {
            change_as_planned(w);
            w.run_for(w.between(0ms, w.one_in(2) ? 500ms : 4s));
        }
        w.run_for(longest_fault);
        w.start(2);
        const millis limit = 15s + 4 * w.around.restore_time;
        w.await(limit, "the rescale is late", [&] { return w.are_all_members(); });
        w.finish(limit);
        expect(w.around.reads == w.around.records(), "input is replayed");
        for (const std::string& cause : w.causes)
            expect(cause == "the start" || cause.starts_with("a planned"), cause.c_str());
    });
}

/// Waits until no planned change is under way. A loss during one may come after its check.
void await_calm(world& w) {
    w.await(3min, "the job does not go on after a planned change", [&] {
        return w.are_all_members() && w.those(health::leaving).empty() &&
               w.stored().has_committed() && !w.stored().awaits_rescale() &&
               !w.stored().has_new_input();
    });
}

void use_keyed_state(world& w) {
    choose_journals(w);
    const auto truth = std::make_shared<keyed_tables::history>();
    w.around.attach = [&w, truth, is_steady = w.one_in(2)] {
        auto store = std::make_unique<stream::detail::keyed::block_store>();
        return std::make_unique<keyed_tables>(w, std::move(store), truth, is_steady);
    };
    w.run_for(41s); // its disks fail until then, and a crash does give up the last copy
}

TEST_CASE(
    "an object that is lost shortly before a planned change is repaired, and nothing replayed") {
    counters seen;
    const auto played = for_each_seed(0, 1 + joinery_test::share_of(19U), [&](world& w, auto) {
        w.options.key_groups = static_cast<std::uint32_t>(4 + w.below(20));
        w.options.interval = w.between(100ms, w.one_in(4) ? 10s : 1s);
        w.options.epoch_timeout = w.between(4s, 10s);
        w.options.join_delay = w.between(10ms, 2s);
        w.options.verify_interval = w.one_in(4) ? 1s : 1h;
        if (w.one_in(4)) w.options.head_read_interval = 1min;
        w.around.snapshot_time = w.between(0ms, 200ms);
        w.around.commit_time = w.between(0ms, 500ms);
        w.store.latency = w.between(0ms, 80ms);
        if (w.one_in(2)) use_keyed_state(w);
        w.start(1 + w.below(3));
        await_calm(w);
        for (int round = 0; round < 2; ++round) {
            w.run_for(w.between(3s, 6s));
            for (auto left = 1 + w.below(3); left > 0; --left) w.lose_object(forever);
            w.run_for(w.between(0ms, 1s));
            change_as_planned(w);
            w.run_for(longest_fault);
            if (w.those(health::well).empty()) w.start();
            await_calm(w);
        }
        w.finish(3min);
        expect(w.around.reads == w.around.records(), "input is replayed");
        expect(w.seen["logged objects_unchecked"] == 0, "a check of a sound store fails");
        count(w, seen);
    });
    if (played >= 20) CHECK(seen["logged object_damaged"] > 0);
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
