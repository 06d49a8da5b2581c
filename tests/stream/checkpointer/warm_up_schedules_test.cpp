// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// The checkpointer's random schedules, with warm-up and failover copies.
#include "simulation/followers.hpp"
#include "simulation/lasting_faults.hpp"

#include <cases.hpp>

namespace warm_up_schedules_test {

using namespace checkpointer_simulation;

TEST_CASE("under random faults a restore from copies equals plain maps") {
    counters seen;
    const auto played = for_each_seed(0, joinery_test::share_of(40U), [&](world& w, auto) {
        play_followers(w, attach_followers(w));
        for (const auto& [what, times] : w.seen) seen[what] += times;
    });
    if (played < 40) return;
    for (const std::string what :
         {"warm restore", "rollback", "stalled follower", "disk error", "logged object_damaged",
          "logged warm_up_timeout", "trimmed journal", "finished drop",
          "logged objects_unreadable"}) {
        CHECK_MESSAGE(seen[what] > 0, what);
        if (played > 100) MESSAGE(what << ": " << seen[what]);
    }
}

TEST_CASE("while a fault lasts, a job with copies commits or names the cause") {
    for_each_seed(0, joinery_test::share_of(12U), [](world& w, auto seed) {
        follower_settings& followers = attach_followers(w);
        followers.is_steady = false;
        followers.are_uneven = true;
        w.around.disk_errors_until = 0s;
        play_lasting(w, lasting_faults.at(seed % lasting_faults.size()), [&] {
            choose_journals(w);
            choose_warm_up(w);
            w.options.object_bytes = 65'536;
            if (w.one_in(2)) w.options.warm_up_timeout = 10min;
        });
    });
}

/// A slow store and small objects make a catch-up outlast the objects that it began with.
follower_settings& choose_calm_settings(world& w) {
    follower_settings& followers = prepare_calm_job(w);
    choose_journals(w);
    followers.is_steady = !w.one_in(3);
    w.options.has_failover_copies = w.one_in(2);
    w.options.keep = 1 + w.below(2);
    w.options.verify_interval = 1h;
    w.options.head_timeout = 3s;
    w.store.latency = w.between(0ms, 60ms);
    w.network.set_faults({.loss = static_cast<std::uint32_t>(w.below(30)), .delay_max = 20ms});
    return followers;
}

void join_slowly(world& w, follower_settings& followers) {
    const std::size_t usual = std::exchange(followers.pace, 1);
    w.start();
    w.await(30s, "no plan is made", [&] {
        return !w.checkpointer_of(w.around.runs.size() - 1).status().planned_members.empty();
    });
    w.run_for(200ms);
    followers.pace = usual;
    if (w.checkpointer_of(w.around.runs.size() - 1).status().copy_lag_bytes == 0) return;
    followers.stuck = {w.around.runs.size() - 1};
    w.run_for(w.between(0s, 10s));
    followers.stuck.clear();
}

TEST_CASE("with copies, joins, stops and kills fetch only the last appends") {
    for_each_seed(0, joinery_test::share_of(10U), [](world& w, auto) {
        follower_settings& followers = choose_calm_settings(w);
        w.start(2 + w.below(2));
        settle(w);
        w.run_for(w.between(6s, 12s));
        followers.max_lag = 6;
        if (followers.is_steady && w.one_in(2)) w.lose_object(forever);
        join_slowly(w, followers);
        settle(w);

        w.strike(w.any_of(w.members()), health::leaving);
        if (w.one_in(2)) w.start();
        settle(w);
        expect(w.around.reads == w.around.records(), "a planned change has replayed input");
        if (w.options.has_failover_copies) {
            w.run_for(36s);
            w.restart(w.any_of(w.members()));
            settle(w);
        }
        w.finish(20s);
    });
}

/// Returns whether the worker is ready for 10 s on end, after which a rollout stops an old one.
bool becomes_available(world& w, std::size_t run, millis limit) {
    millis ready_since = w.now();
    for (const millis end = w.now() + limit; w.now() < end; w.run_for(200ms)) {
        using enum stream::checkpointer_phase;
        const stream::checkpointer_status status = w.checkpointer_of(run).status();
        if (!status.unready_cause.empty() || (status.phase != standby && status.phase != running))
            ready_since = w.now();
        if (w.now() - ready_since >= 10s) return true;
    }
    return false;
}

TEST_CASE("a rollout of workers that cannot read objects halts until they can") {
    for_each_seed(0, joinery_test::share_of(3U), [](world& w, auto) {
        choose_calm_settings(w);
        w.options.warm_up_timeout = w.between(2s, 8s);
        if (!w.options.has_failover_copies && w.one_in(2)) w.options.warm_up_timeout.reset();
        w.start(2 + w.below(2));
        settle(w);
        w.run_for(w.between(2s, 4s));
        const head before = w.stored();

        const millis length = w.between(12s, 25s);
        const std::size_t newcomer = start_without_objects(w, length + 1s);
        expect(!becomes_available(w, newcomer, length), "the rollout goes on");
        expect(has_problem(w, newcomer, "objects_unreadable"), "no problem names the cause");
        expect(w.stored().generation == before.generation, "the newcomer has stopped the job");
        expect(becomes_available(w, newcomer, 40s), "the rollout does not resume");
        w.strike(w.members().front(), health::leaving);
        settle(w);
        expect(w.around.reads == w.around.records(), "a planned change has replayed input");
        w.finish(20s);
    });
}

/// Each member has all its failover copies, or says that it has not.
void check_coverage(world& w) {
    std::uint32_t copied = 0;
    bool is_reported = false;
    for (const std::size_t run : w.members()) {
        copied += w.checkpointer_of(run).status().copied_groups;
        is_reported = is_reported || has_problem(w, run, "copies_missing");
    }
    expect(copied == w.options.key_groups || is_reported, "copies are missing in silence");
}

TEST_CASE("a job whose disks hold its groups after a crash survives that with failover copies") {
    for_each_seed(0, joinery_test::share_of(3U), [](world& w, auto) {
        choose_calm_settings(w).is_steady = true;
        w.options.key_groups = 12;
        const std::size_t workers = 3 + w.below(2);
        w.options.min_members = workers - 1;
        const std::size_t largest_share = w.options.key_groups / (workers - 1) + 1; // with ties
        limit_disks(w, largest_share + w.below(7));
        w.start(workers);
        settle(w);
        w.run_for(36s);
        check_coverage(w);
        w.strike(w.any_of(w.members()), w.one_in(3) ? health::leaving : health::dead);
        settle(w);
        w.run_for(36s);
        check_coverage(w);
        w.finish(30s);
    });
}

TEST_CASE("copies that sleep through a rollback are not continued") {
    for_each_seed(0, joinery_test::share_of(10U), [](world& w, auto) {
        follower_settings& followers = choose_calm_settings(w);
        w.options.keep = 8;
        w.options.warm_up_timeout = 5s;
        w.start(2);
        settle(w);
        w.run_for(3s);
        w.start(2);
        w.run_for(1s);
        followers.stuck = {2}; // it holds the rescale back while the other one warms up
        w.run_for(5s);
        followers.stuck = {2, 3};
        w.strike(3, health::frozen, w.between(4s, 6s));
        roll_back(w);
        w.run_for(7s);
        followers.stuck.clear();
        for (const std::size_t run : {0U, 1U, 2U}) w.strike(run, health::dead);
        settle(w);
        w.finish(20s);
    });
}

} // namespace warm_up_schedules_test
