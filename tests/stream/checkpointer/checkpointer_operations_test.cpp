// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// What operators do to a simulated job, on purpose or by mistake.
#include "simulation/seeds.hpp"

#include <cases.hpp>

namespace checkpointer_operations_test {

using namespace checkpointer_simulation;

void play(unsigned seeds, void (*story)(world&)) {
    for_each_seed(0, 1 + joinery_test::share_of(seeds - 1), [&](world& w, auto) { story(w); });
}
void begin_with(world& w, std::size_t workers) {
    w.start(workers);
    w.await(20s, "the start is late",
            [&] { return w.are_all_members() && w.stored().has_committed(); });
}
bool has_problem(world& w, std::size_t run, const char* text) {
    for (const std::string& each : w.checkpointer_of(run).status().problems)
        if (each.find(text) != std::string::npos) return true;
    return false;
}
void await_size(world& w, millis limit, std::size_t least) {
    w.await(limit, "the job does not get all workers", [&] {
        expect(w.members().size() >= least, "the job shrinks");
        return w.are_all_members() && w.stored().has_committed();
    });
}

TEST_CASE("a worker on a clone of the store is never admitted, and both sides say why") {
    play(6, [](world& w) {
        w.options.interval = w.one_in(2) ? 1s : 1min;
        w.options.join_delay = w.between(100ms, 2s);
        w.has_seeds = false;
        begin_with(w, 2);
        const std::uint64_t generation = w.stored().generation;
        w.start_on_clone();
        w.run_for(20s);
        expect(w.stored().generation == generation, "the job is disturbed");
        expect(w.clones.at(2).commits > 0, "the clone's job does not run");
        for (const std::size_t run : {w.members().front(), std::size_t{2}})
            expect(has_problem(w, run, "but another store"), "nobody is told");
    });
}

TEST_CASE("workers that begin on two empty stores never commit together") {
    play(6, [](world& w) {
        w.options.min_members = 2;
        w.options.epoch_timeout = 5s;
        w.start();
        w.start_on_clone();
        w.run_for(12s);
        expect(w.stored().epoch + w.clones.at(1).commits == 0, "half a checkpoint is committed");
        expect(has_problem(w, 0, "but another store"), "nobody is told");
        w.start();
        w.await_commit(10s);
    });
}

TEST_CASE("a worker that stops just after it has answered a roll call causes no recovery") {
    play(40, [](world& w) {
        w.store.latency = 100ms;
        w.around.resets = false;
        begin_with(w, 3);
        if (w.one_in(2))
            w.start();
        else
            w.strike(1, health::leaving);
        w.await(6s, "no last epoch",
                [&] { return w.stored().awaits_rescale() || w.stored().generation > 1; });
        w.run_for(w.between(0ms, 200ms));
        w.strike(w.around.runs.size() - 1, health::leaving);
        w.await_commit(6s);
        await_size(w, 6s, 1);
        expect(w.stored().cause == "a planned rescale", "the job has recovered");
    });
}

TEST_CASE("restores that outlast the timeout keep their generation and all members") {
    play(4, [](world& w) {
        w.options.epoch_timeout = 4s;
        begin_with(w, 4);
        w.around.restore_time = w.between(4s, 17s);
        w.restart(1);
        await_size(w, 10s + 3 * w.around.restore_time, 3);
        expect(w.stored().generation <= 3, "a restore starts over");
    });
}

TEST_CASE("a rollout keeps the job's size, although failures have raised the delay") {
    play(4, [](world& w) {
        w.options.epoch_timeout = 2s;
        begin_with(w, 3);
        w.suspend(w.around.has_sink, 15s);
        w.run_for(18s);
        expect(w.stored().delay() > 1min, "the delay has not grown");
        for (const std::size_t run : w.members()) {
            w.start();
            w.run_for(500ms);
            w.strike(run, health::leaving);
            await_size(w, 5s, 3);
        }
    });
}

TEST_CASE("a worker that can read the store but not write it stays out until it can") {
    play(4, [](world& w) {
        w.options.epoch_timeout = 5s;
        begin_with(w, 3);
        if (w.one_in(2)) w.start();
        const std::size_t run = w.any_of(w.those(health::well));
        w.strike(run, health::read_only, 30s);
        w.run_for(15s);
        w.longest_wait = 0ms;
        w.run_for(14s);
        expect(w.longest_wait < 3s && w.are_all_members(), "it holds up the job");
        expect(has_problem(w, run, "stays out of new generations"), "nobody is told");
        w.run_for(2s);
        await_size(w, 10s, 2);
    });
}

TEST_CASE("a cut link between two members costs one timeout, although a third reaches both") {
    for_each_seed(0, 1 + joinery_test::share_of(11U), [](world& w, std::uint64_t seed) {
        w.options.epoch_timeout = 5s;
        w.around.shuffle_timeout = forever;
        w.around.cuts_shuffle = seed % 3 == 2;
        begin_with(w, seed % 4 < 2 ? 3 : 5);
        // Without a shuffle, only the leader's links matter.
        const std::size_t first = w.members().at(w.around.cuts_shuffle ? 1 : 0);
        const std::size_t second = w.members().at(2);
        if (seed % 2 == 0)
            w.cut({first}, {second});
        else
            w.cut({second}, {first});
        w.run_for(20s);
        expect(w.longest_wait < 10s, "commits stall");
        expect(w.members().size() >= w.around.runs.size() - 1, "too many are left out");
    });
}

TEST_CASE("a job that needs all its workers gets a leader that reaches them") {
    play(2, [](world& w) {
        w.options.epoch_timeout = 5s;
        w.options.min_members = 3;
        w.around.cuts_shuffle = false;
        begin_with(w, 3);
        const std::size_t third = w.members().at(2);
        w.cut({w.members().at(1)}, {w.members().at(0)});
        w.run_for(2s);
        w.await_commit(10s);
        expect(w.members().front() == third, "another worker leads");
    });
}

TEST_CASE("a recovery does not put a standby under a leader that cannot reach it") {
    play(2, [](world& w) {
        w.around.cuts_shuffle = false;
        begin_with(w, 2);
        w.start();
        w.run_for(1500ms);
        w.cut({2}, {w.members().front()});
        w.run_for(3s);
        w.fail(w.members().back());
        w.run_for(8s);
        expect(w.longest_wait < 5s && w.are_all_members(), "the recovery stalls");
    });
}

TEST_CASE("the timeout counts from the epoch's begin, whatever the interval") {
    play(2, [](world& w) {
        w.options.interval = 30s;
        w.options.epoch_timeout = 4s;
        begin_with(w, 2);
        w.await_commit(35s);
        w.run_for(1s);
        const std::size_t leader = w.members().front();
        w.strike(w.members().back(), health::hung);
        w.checkpointer_of(leader).request_epoch();
        w.await(5s, "recovery is late", [&] { return w.stored().generation == 2; });
        w.run_for(200ms);
        expect(has_problem(w, leader, "is overdue: it waits for w"), "nobody is told");
    });
}

TEST_CASE("with the default timeout, an epoch may take as long as a long interval") {
    play(1, [](world& w) {
        w.options.interval = 40s;
        w.around.snapshot_time = 35s;
        SUBCASE("the first epoch") { w.start(); }
        SUBCASE("an epoch after many quick ones") {
            w.around.snapshot_time = 0s;
            begin_with(w, 1);
            while (w.stored().epoch < 10) {
                w.checkpointer_of(0).request_epoch();
                w.await_commit(2s);
            }
            w.around.snapshot_time = 35s;
            w.checkpointer_of(0).request_epoch();
        }
        w.await_commit(40s);
        expect(w.stored().generation == 1, "a healthy job is restored");
        expect(w.seen["logged commit_overdue"] == 0, "a healthy job gives a warning");
    });
}

TEST_CASE("a long interval does not raise an epoch_timeout that the program has set") {
    play(1, [](world& w) {
        w.options.interval = 10min;
        SUBCASE("below the default") { w.options.epoch_timeout = 20s; }
        SUBCASE("to the default") { w.options.epoch_timeout = 30s; }
        SUBCASE("above the default") { w.options.epoch_timeout = 40s; }
        w.around.snapshot_time = 5min;
        w.start();
        w.await(50s, "the hang is not found", [&] { return w.stored().generation > 1; });
    });
}

TEST_CASE("the timeout falls again after slow epochs") {
    play(1, [](world& w) {
        w.options.epoch_timeout = 3s;
        begin_with(w, 2);
        w.around.snapshot_time = 8s;
        w.await(1min, "the timeout does not grow",
                [&] { return w.stored().has_committed() && w.stored().timeout() > 15s; });
        w.around.snapshot_time = 0s;
        w.await(30s, "the timeout stays", [&] { return w.stored().timeout() == 3s; });
    });
}

TEST_CASE("a single new input waits for one rescale only, however slow the restores are") {
    play(1, [](world& w) {
        w.around.restore_time = 3s;
        begin_with(w, 2);
        SUBCASE("after the start") {}
        SUBCASE("after a recovery") {
            w.fail(0);
            w.await(10s, "no recovery",
                    [&] { return w.stored().generation == 2 && w.stored().has_committed(); });
        }
        w.add_input(0, "file");
        w.await(9s, "the input waits", [&] { return w.around.judge.has_read("file"); });
    });
}

TEST_CASE("inputs that keep coming leave the workers nine tenths of their time") {
    play(1, [](world& w) {
        w.around.restore_time = 2s;
        begin_with(w, 2);
        for (int i = 0; i < 70; ++i) {
            w.add_input(w.below(2), "file " + std::to_string(i));
            w.run_for(1s);
        }
        expect(w.stored().generation <= 4, "restores take over a tenth of the time");
        expect(w.around.judge.has_read("file 30"), "an input waits too long");
    });
}

} // namespace checkpointer_operations_test
