// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// What a simulated job does on request.
#include "simulation/seeds.hpp"

#include <cases.hpp>

namespace checkpointer_planned_test {

using namespace checkpointer_simulation;

/// Each story ends with a finished job that has read no record twice.
void without_replay(void (*story)(world&)) {
    for_each_seed(0, 1 + joinery_test::share_of(9U), [&](world& w, auto) {
        story(w);
        w.finish(5s);
        expect(w.around.reads == w.around.records(), "input is replayed");
    });
}
void begin_with(world& w, std::size_t workers) {
    w.start(workers);
    w.await_commit(5s);
    w.run_for(w.between(0s, 1s));
}
void await_rescale(world& w, millis limit) {
    w.await(limit, "the rescale is late", [&] { return w.are_all_members(); });
}

TEST_CASE("members that stop hand over at once, without replay") {
    without_replay([](world& w) {
        begin_with(w, 4);
        w.strike(w.members().front(), health::leaving);
        w.strike(w.any_of(w.members()), health::leaving);
        await_rescale(w, 2500ms);
        expect(w.stored().generation == 2, "one rescale is not enough");
    });
}

TEST_CASE("a first member that exits before its roll call does not delay the rescale") {
    without_replay([](world& w) {
        w.around.commit_time = 0ms;
        w.network.set_faults({.delay_min = 40ms, .delay_max = 40ms});
        begin_with(w, 2);
        w.strike(w.members().front(), health::leaving);
        w.await(2s, "no last epoch", [&] { return w.stored().awaits_rescale(); });
        await_rescale(w, 600ms);
    });
}

TEST_CASE("a job whose members all stop has committed its output, and restarts without replay") {
    without_replay([](world& w) {
        begin_with(w, 3);
        for (const std::size_t run : w.members()) w.strike(run, health::leaving);
        w.await(2s, "the stop is late", [&] { return w.have_all_exited(); });
        expect(w.around.output.size() == w.around.records(), "output is held back");
        expect(w.seen["logged too_few_workers"] == 0, "a clean stop gives a warning");
        w.start(2);
        await_rescale(w, 4s);
    });
}

TEST_CASE("a failure in a last epoch is logged as a fault only if that epoch is not committed") {
    for (const bool is_committed : {true, false}) {
        world w(1);
        w.options.interval = 1h;
        begin_with(w, 2);
        const std::size_t first = w.members().front(), second = w.members().back();
        w.network.set_faults({.delay_min = 100ms, .delay_max = 100ms}); // news of a commit is late
        w.strike(first, health::leaving);
        w.await(2s, "no last epoch",
                [&] { return w.checkpointer_of(second).status().open_epoch == 2; });
        if (is_committed) w.await(2s, "no commit", [&] { return w.stored().awaits_rescale(); });
        REQUIRE(w.checkpointer_of(second).status().epoch == 1);
        w.fail(second);
        w.await(5s, "no new generation", [&] { return w.stored().generation == 2; });
        w.run_for(1s);
        CHECK((w.seen["logged processor_failed"] == 0) == is_committed);
        CHECK((w.seen["logged generation_ended"] != 0) == is_committed);
    }
}

TEST_CASE("workers without seeds find the job through the store") {
    without_replay([](world& w) {
        w.has_seeds = false;
        begin_with(w, 2);
        w.start();
        await_rescale(w, 8s);
    });
}

TEST_CASE("workers that know only each other find the job soon after a lost greeting") {
    without_replay([](world& w) {
        w.has_seeds = false;
        begin_with(w, 1);
        w.start();
        w.has_seeds = w.has_chained_seeds = true;
        w.start();
        w.cut({1, 2}, {0});
        w.run_for(2s);
        w.heal();
        await_rescale(w, 4s);
    });
}

TEST_CASE("the dead members of a stopped job do not distract new workers from their seeds") {
    without_replay([](world& w) {
        w.options.min_members = 3;
        begin_with(w, 3);
        for (const std::size_t run : w.members()) w.strike(run, health::leaving);
        w.await(2s, "the stop is late", [&] { return w.have_all_exited(); });
        w.has_chained_seeds = true;
        w.start(4);
        w.cut({5}, {4}); // two pairs, each too small for a generation
        w.run_for(2s);
        w.heal();
        await_rescale(w, 4s);
    });
}

TEST_CASE("a rescale whose joiner has died doubles the delay for the next") {
    without_replay([](world& w) {
        w.options.interval = 1h;
        begin_with(w, 1);
        w.start();
        w.await(5s, "no last epoch", [&] { return w.checkpointer_of(0).status().open_epoch == 2; });
        w.strike(1, health::dead);
        w.await(2s, "the rescale is late", [&] { return w.stored().generation == 2; });
        expect(w.stored().delay() == 2 * w.options.join_delay, "the delay has not grown");
    });
}

TEST_CASE("an input that a member or a new worker adds is read") {
    without_replay([](world& w) {
        begin_with(w, 2);
        w.add_input(w.any_of(w.members()), "d");
        w.options.inputs = {"e"};
        w.start();
        w.await(10s, "an input is not read", [&] { return w.around.lengths.size() == 5; });
    });
}

TEST_CASE("any member can ask for one epoch before the interval has passed") {
    without_replay([](world& w) {
        w.options.interval = 1h;
        begin_with(w, 2);
        for (const std::size_t run : w.members()) {
            w.checkpointer_of(run).request_epoch();
            w.await_commit(1s);
        }
        w.run_for(1s);
        expect(w.stored().epoch == 3, "an epoch that nobody asked for");
    });
}

TEST_CASE("a job that ends erases what a former member has stored late") {
    world w(1);
    begin_with(w, 1);
    w.fail(0);
    w.await(5s, "no recovery", [&] { return w.stored().generation == 2; });
    w.run_for(2s);
    w.store.send({.what = stream::checkpoint_request::kind::put,
                  .key = w.around.judge.keys.of_epoch(w.stored().abandoned.at(0)) + "0-99",
                  .value = "late"},
                 true, [](const auto&) {});
    CHECK_NOTHROW(w.finish(5s));
}

} // namespace checkpointer_planned_test
