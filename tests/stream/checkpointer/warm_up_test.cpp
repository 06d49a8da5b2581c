// SPDX-License-Identifier: Apache-2.0
// Who waits for whom in a warm-up, and what operators see of it.
#include "simulation/followers.hpp"

#include <stream/detail/checkpointer/lineage.hpp>
#include <stream/detail/checkpointer/messages.hpp>
#include <stream/detail/checkpointer/transitions.hpp>

namespace warm_up_test {

using namespace checkpointer_simulation;
namespace inner = stream::detail::checkpointing;
using names = std::vector<std::string>;

struct calm_job {
    world w{1};
    follower_settings& followers = prepare_calm_job(w);

    void run(std::size_t workers, std::uint32_t key_groups = 6) {
        w.options.key_groups = key_groups;
        w.start(workers);
        settle(w);
        w.run_for(4s);
    }
    /// Returns once the plan waits for it.
    void start_stuck_worker() {
        w.start();
        w.run_for(1s);
        followers.stuck.insert(w.around.runs.size() - 1);
        w.run_for(4s);
    }
    stream::checkpointer_status status(std::size_t run) { return w.checkpointer_of(run).status(); }
    /// The input ends by itself, and changes no member.
    void rescale_for_new_input() {
        const std::uint64_t generation = w.stored().generation;
        w.add_input(0, "file of " + std::to_string(generation));
        w.await(20s, "no rescale", [&] { return w.stored().generation > generation; });
        settle(w);
    }
    /// Oldest first.
    std::string key_of_object(std::ptrdiff_t index) const {
        const auto& objects = w.stored().latest().objects;
        return w.around.judge.keys.of_object(std::next(objects.begin(), index)->first);
    }
};

TEST_CASE_FIXTURE(calm_job, "a job commits while a joiner warms up, and all workers show that") {
    run(1);
    start_stuck_worker();
    w.await_commit(1s);
    for (const std::size_t each : {0U, 1U}) {
        CHECK(status(each).planned_members == names{"w0", "w1"});
        CHECK(status(each).warming_up == std::map<std::string, std::uint32_t>{{"w1", 0}});
    }
    CHECK(status(0).unready_cause.empty());
    CHECK(status(1).unready_cause == "this worker is new, and warms up before it joins");

    followers.stuck.clear();
    followers.pace = 1;
    w.await(5s, "no progress shows", [&] { return status(0).warming_up.at("w1") > 0; });
    CHECK(status(1).copied_groups == 3);
    CHECK(status(1).copy_lag_bytes > 3000);

    followers.pace = 50;
    followers.max_lag = 6;
    settle(w);
    CHECK(status(1).unready_cause.empty());
    CHECK(status(0).planned_members.empty());
    CHECK(w.seen["logged warm_up_timeout"] == 0);
}

TEST_CASE_FIXTURE(calm_job, "after the timeout a cold worker joins, and loads its groups") {
    w.options.warm_up_timeout = 8s;
    run(1);
    start_stuck_worker();
    w.run_for(4s);
    CHECK(w.members().size() == 1);
    CHECK(status(1).unready_cause.empty());
    settle(w, 4s);
    CHECK(w.seen["logged warm_up_timeout"] == 1);
    CHECK(status(1).restore_bytes > 9000);
}

TEST_CASE_FIXTURE(calm_job, "a joiner warms up although the bytes that it awaits are trimmed") {
    w.options.object_bytes = 512;
    run(1);
    followers.pace = 1;
    w.start();
    w.await(5s, "it does not follow", [&] { return status(1).copied_groups != 0; });
    followers.stuck = {1};
    followers.swept = {5};
    w.await(30s, "no sweep trims the journal",
            [&] { return w.stored().latest().journals.at(5).begin != 0; });
    followers.swept.clear();
    w.run_for(2s);
    followers.stuck.clear();
    followers.pace = 50;
    CHECK_NOTHROW(settle(w, 20s));
}

TEST_CASE_FIXTURE(calm_job, "nobody waits for a worker that cannot warm up") {
    run(1);
    SUBCASE("its program never follows") { followers.stuck = {1}; }
    SUBCASE("it lacks the option") { w.options.warm_up_timeout.reset(); }
    w.start();
    CHECK_NOTHROW(settle(w, 6s));
}

TEST_CASE_FIXTURE(calm_job, "a later joiner waits for the next plan") {
    run(1);
    start_stuck_worker();
    start_stuck_worker();
    followers.stuck.erase(1);
    w.await(5s, "nobody joins", [&] { return w.members().size() > 1; });
    CHECK(w.members() == world::run_list{0, 1});
}

TEST_CASE_FIXTURE(calm_job, "a plan ends with its joiner, and the generation goes on") {
    run(2);
    const std::uint64_t generation = w.stored().generation;
    start_stuck_worker();
    SUBCASE("it dies") { w.strike(2, health::dead); }
    SUBCASE("it loses the store") { w.strike(2, health::without_store); }
    SUBCASE("it stops") {
        followers.stuck.clear();
        w.strike(2, health::leaving);
    }
    w.await(15s, "the plan stays", [&] { return status(1).planned_members.empty(); });
    CHECK(w.stored().generation == generation);
}

TEST_CASE_FIXTURE(calm_job, "a stop waits for the warm-up, unless all workers stop") {
    run(2);
    followers.stuck = {1};
    w.strike(0, health::leaving);
    w.run_for(5s);
    CHECK(w.state_of(0) == health::leaving);
    w.strike(1, health::leaving);
    w.await(3s, "they go on", [&] { return w.have_all_exited(); });
    CHECK(w.seen["logged stopped_uncommitted"] == 0);
}

TEST_CASE_FIXTURE(calm_job, "a worker that stops during another's last epoch stays to hand over") {
    run(3);
    followers.max_lag = 6;
    const world::run_list members = w.members();
    w.strike(members[2], health::leaving);
    w.around.snapshot_time = 600ms;
    w.await(5s, "no warm-up", [&] { return w.seen["logged warm_up"] > 3; });
    w.await_commit(2s);
    w.run_for(300ms);
    SUBCASE("the leader") { w.strike(members[0], health::leaving); }
    SUBCASE("another member") { w.strike(members[1], health::leaving); }
    CHECK_NOTHROW(settle(w, 10s));
    CHECK(w.around.reads == w.around.records());
}

TEST_CASE_FIXTURE(calm_job, "workers that stop during a last epoch hand over only if one stays") {
    run(3);
    const std::uint64_t generation = w.stored().generation;
    const world::run_list members = w.members();
    w.strike(members[2], health::leaving);
    w.around.snapshot_time = 600ms;
    w.await(5s, "no warm-up", [&] { return w.seen["logged warm_up"] > 3; });
    w.await_commit(2s);
    w.run_for(300ms);
    w.strike(members[0], health::leaving);
    w.strike(members[1], health::leaving);
    SUBCASE("none does") {
        w.await(5s, "they go on", [&] { return w.have_all_exited(); });
        CHECK(w.stored().generation == generation);
    }
    SUBCASE("a standby does") {
        followers.max_lag = 6;
        w.start();
        CHECK_NOTHROW(settle(w, 20s));
    }
    CHECK(w.seen["logged stopped_uncommitted"] == 0);
}

TEST_CASE("if all workers stop in turn, the last does not begin a generation alone") {
    for (millis pause = 300ms; pause < 1s; pause += 100ms) {
        calm_job job;
        job.run(3);
        job.followers.stuck = {0, 1, 2};
        const std::uint64_t generation = job.w.stored().generation;
        for (const std::size_t run : job.w.members()) {
            job.w.strike(run, health::leaving);
            job.w.run_for(pause);
        }
        job.w.await(5s, "they go on", [&] { return job.w.have_all_exited(); });
        CHECK_MESSAGE(job.w.stored().generation == generation, pause.count());
    }
}

TEST_CASE_FIXTURE(calm_job, "the warm-up for a stop outlasts a passing fault") {
    run(1);
    start_stuck_worker();
    SUBCASE("an outage of the store") {
        w.strike(0, health::leaving);
        w.suspend(w.has_store, 8s);
    }
    SUBCASE("the deadline of an earlier join") {
        w.run_for(52s);
        w.strike(0, health::leaving);
    }
    followers.max_lag = 6;
    w.run_for(12s);
    followers.stuck.clear();
    CHECK_NOTHROW(settle(w, 10s));
}

TEST_CASE_FIXTURE(calm_job, "a worker that falls behind again is no longer warm") {
    run(1);
    w.start();
    start_stuck_worker();
    REQUIRE(!status(0).warming_up.contains("w1"));
    followers.stuck.insert(1);
    w.run_for(8s);
    CHECK(status(0).warming_up.contains("w1"));
}

TEST_CASE_FIXTURE(calm_job, "a repair for a warm-up does not wait for a long interval") {
    w.options.interval = 5min;
    run(2);
    for (int count = 0; count < 20; ++count) w.lose_object(forever);
    w.strike(1, health::leaving);
    CHECK_NOTHROW(settle(w, 30s));
}

TEST_CASE_FIXTURE(calm_job, "groups that move for new inputs are warmed up too") {
    w.options.interval = 30s;
    w.options.head_read_interval = 20s;
    w.options.tied_inputs = {{"x", 0}, {"y", 1}, {"z", 2}};
    run(3, 10);
    const head before = w.stored();
    followers.max_lag = 1;
    followers.stuck = {w.members()[1]};
    for (const std::uint32_t group : {3U, 4U, 5U})
        w.checkpointer_of(w.members()[0]).add_tied_input("in " + std::to_string(group), group);
    w.run_for(3s);
    followers.stuck.clear();
    w.await(10s, "no rescale", [&] { return w.stored().generation > before.generation; });
    settle(w);
    CHECK(w.stored().owners != before.owners);
}

TEST_CASE_FIXTURE(calm_job, "a recovery admits a cold worker only if the job needs it") {
    SUBCASE("it does not") {}
    SUBCASE("it does") { w.options.min_members = 2; }
    run(2);
    start_stuck_worker();
    const std::uint64_t generation = w.stored().generation;
    w.strike(1, health::dead);
    w.await(10s, "no recovery", [&] { return w.stored().generation > generation; });
    CHECK(w.members().size() == w.options.min_members);
}

TEST_CASE_FIXTURE(calm_job,
                  "repeated recoveries keep a joiner out for no longer than the timeout") {
    w.options.warm_up_timeout = 10s;
    w.options.join_delay = 200ms;
    run(1);
    start_stuck_worker();
    for (int failures = 0; failures < 4; ++failures) {
        w.fail(0);
        w.run_for(3s);
    }
    CHECK(w.members().size() == 2);
}

TEST_CASE_FIXTURE(calm_job, "failover copies begin in a settled generation, and outlast the next") {
    w.options.has_failover_copies = true;
    run(2);
    CHECK(status(0).copied_groups == 0);
    w.run_for(30s);
    CHECK(status(0).copied_groups == 3);
    w.fail(1);
    w.run_for(5s);
    followers.max_lag = 6;
    w.strike(1, health::dead);
    CHECK_NOTHROW(settle(w));
}

TEST_CASE_FIXTURE(calm_job, "only a change of members delays failover copies") {
    w.options.has_failover_copies = true;
    run(2);
    for (int count = 0; count < 3; ++count) {
        rescale_for_new_input();
        w.run_for(10s);
    }
    CHECK(status(0).copied_groups == 3);

    start_stuck_worker();
    w.run_for(30s);
    w.strike(1, health::leaving);
    w.run_for(2s);
    followers.stuck.clear();
    settle(w);
    w.run_for(20s);
    CHECK(status(2).copied_groups == 0);
}

TEST_CASE_FIXTURE(calm_job, "the first load of failover copies goes on through new inputs") {
    w.options.has_failover_copies = true;
    w.options.object_bytes = 512;
    run(2);
    followers.pace = 1;
    w.await(30s, "no copies begin", [&] { return status(0).copied_groups == 3; });
    w.await(5s, "no copy is loaded", [&] { return status(0).copy_lag_bytes < 8000; });
    followers.stuck = {0};
    REQUIRE(status(0).copy_lag_bytes > 3000);
    rescale_for_new_input();

    // Its next catch-up begins while another plan is announced.
    followers.stuck = {0, 1};
    w.around.snapshot_time = 2s;
    w.add_input(0, "another file");
    w.await(30s, "no plan", [&] { return !status(0).planned_members.empty(); });
    followers.stuck.clear();
    w.await(1s, "no copies go on", [&] { return status(0).copied_groups == 3; });
    CHECK(status(0).copy_lag_bytes < 9000);
}

TEST_CASE_FIXTURE(calm_job, "failover copies that lag for longer than the timeout are a problem") {
    w.options.has_failover_copies = true;
    w.options.warm_up_timeout = 40s;
    run(2);
    followers.stuck = {0};
    w.run_for(60s);
    CHECK(w.seen["logged copies_missing"] == 0);
    w.run_for(10s);
    CHECK(has_problem(w, 0, "copies_missing"));
    CHECK(status(1).problems.empty());

    followers.stuck = {1};
    w.run_for(43s);
    CHECK(status(0).problems.empty());
    CHECK(has_problem(w, 1, "copies_missing"));
    CHECK(status(1).unready_cause.empty());
}

TEST_CASE_FIXTURE(calm_job, "a member skips the failover copies that exceed its budget") {
    limit_disks(w, 10);
    run(3, 12);
    w.run_for(30s);
    REQUIRE(status(0).copied_groups != 0);
    w.strike(2, health::dead);
    settle(w);
    CHECK_NOTHROW(w.run_for(35s));
    CHECK(status(0).copied_groups < 6);
    CHECK(has_problem(w, 0, "copies_missing"));
    CHECK(status(0).unready_cause.empty());

    w.start(2);
    settle(w);
    w.run_for(35s);
    CHECK(status(0).copied_groups == 3);
    CHECK(status(0).problems.empty());
}

TEST_CASE_FIXTURE(calm_job, "failover copies make room for a restore and for a warm-up") {
    limit_disks(w, 12);
    run(3, 24);
    w.run_for(30s);
    REQUIRE(status(0).copied_groups != 0);
    SUBCASE("a restore") { w.strike(w.members().back(), health::dead); }
    SUBCASE("a warm-up") { w.strike(w.members().back(), health::leaving); }
    CHECK_NOTHROW(settle(w));
}

TEST_CASE_FIXTURE(calm_job, "the budget for failover copies does not limit a warm-up") {
    w.options.has_failover_copies = true;
    w.options.failover_budget_bytes = 0;
    run(2);
    followers.max_lag = 6;
    w.strike(1, health::leaving);
    CHECK_NOTHROW(settle(w, 10s));
}

TEST_CASE_FIXTURE(calm_job, "a worker that cannot read objects is unready, and stays out") {
    w.options.warm_up_timeout = 5s;
    SUBCASE("with warm-up") {}
    SUBCASE("without") { w.options.warm_up_timeout.reset(); }
    run(2);
    const std::uint64_t generation = w.stored().generation;
    start_without_objects(w, 21s);
    w.run_for(20s);
    CHECK(w.stored().generation == generation);
    CHECK(status(2).unready_cause.starts_with("this worker stays out of new generations"));
    CHECK(has_problem(w, 2, "objects_unreadable"));

    w.run_for(2s);
    settle(w, 10s);
    CHECK(status(2).problems.empty());
}

TEST_CASE_FIXTURE(calm_job, "a worker that can read only new objects is unready") {
    w.options.interval = 5s; // so that the old ones stay
    run(1);
    const std::string first_epoch = w.around.judge.keys.of_epoch({1, 1});
    w.is_unreadable = [first_epoch](std::size_t run, const std::string& key) {
        return run == 1 && key.starts_with(first_epoch);
    };
    w.start();
    for (int second = 0; second < 20; ++second) {
        w.run_for(1s);
        REQUIRE(has_problem(w, 1, "objects_unreadable"));
    }
}

TEST_CASE_FIXTURE(calm_job, "a worker is unready if it cannot read one object that its owner can") {
    w.around.has_lost_objects = true;
    w.options.interval = 5min; // so that the object stays
    run(1);
    const std::string key = key_of_object(7); // of a group that moves
    w.is_unreadable = [key](std::size_t run, const std::string& it) {
        return run == 1 && it == key;
    };
    w.start();
    w.run_for(70s);
    CHECK(status(1).unready_cause.find(key) != std::string::npos);
    CHECK(w.stored().generation == 1);
}

TEST_CASE_FIXTURE(calm_job, "an object that is lost for all workers makes none unready") {
    w.options.verify_interval = 1h;
    w.options.interval = 5s; // so that no compaction reads it
    run(1);
    w.around.has_lost_objects = true;
    const std::string key = key_of_object(0);
    SUBCASE("it is missing") { w.store.lose(key, forever); }
    SUBCASE("its reads fail") {
        w.is_unreadable = [key](std::size_t, const std::string& it) { return it == key; };
    }
    w.start();
    settle(w);
    w.run_for(20s);
    CHECK(w.seen["logged objects_unreadable"] == 0);
}

TEST_CASE_FIXTURE(calm_job, "a standby has the owners repair the objects that nobody can read") {
    w.options.verify_interval = 1h;
    w.options.interval = 5s; // so that no compaction reads them
    w.options.warm_up_timeout.reset();
    run(1);
    w.around.has_lost_objects = true;
    w.is_unreadable = [lost = std::set{key_of_object(0), key_of_object(1)}](
                          std::size_t, const std::string& key) { return lost.contains(key); };
    w.start();
    CHECK_NOTHROW(settle(w, 40s));
    CHECK(w.stored().generation == 2);
}

TEST_CASE_FIXTURE(calm_job, "a worker that cannot read objects may take over an abandoned job") {
    run(1);
    const std::size_t newcomer = start_without_objects(w);
    w.run_for(2s);
    w.strike(0, health::dead);
    w.run_for(15s);
    CHECK(w.members() == world::run_list{newcomer});
}

TEST_CASE_FIXTURE(calm_job, "a plan interrupts the first load of failover copies") {
    w.options.has_failover_copies = true;
    run(3);
    followers.pace = 1;
    w.await(30s, "no copies begin", [&] { return status(0).copied_groups == 2; });
    followers.stuck = {0};
    w.strike(1, health::leaving);
    w.run_for(2s);
    CHECK(status(0).copied_groups == 1);
}

TEST_CASE_FIXTURE(calm_job, "a recovery that drops a leaver admits its planned successor") {
    run(2);
    start_stuck_worker();
    w.strike(0, health::leaving);
    w.run_for(2s);
    w.fail(1);
    CHECK_NOTHROW(settle(w, 5s));
}

TEST_CASE("warm-up needs journals, and failover copies need warm-up") {
    const auto start = [](stream::checkpointer_options options) {
        gossip::config settings;
        settings.name = options.job = "job";
        const checkpointer worker(settings, 1, std::move(options));
    };
    CHECK_THROWS_WITH(start({.warm_up_timeout = 1s}),
                      "checkpointer: warm_up_timeout needs has_journals");
    CHECK_THROWS_WITH(start({.has_journals = true, .has_failover_copies = true}),
                      "checkpointer: has_failover_copies needs warm_up_timeout");
    CHECK_THROWS_WITH(start({.has_journals = true, .warm_up_timeout = 0s}),
                      "checkpointer: each time is 1 ms to 24 hours");
}

/// Begins a generation, and returns the id of each group's owner as a digit.
std::string owners_with(head& job, const std::vector<std::uint64_t>& ids) {
    std::vector<inner::member_record> members;
    for (const std::uint64_t id : ids) members.emplace_back().id.value = id;
    inner::begin_predicted_generation(job, members, "a test");
    std::string digits;
    for (const std::uint32_t owner : job.owners) digits += std::to_string(ids.at(owner));
    return digits;
}

// Workers of different releases predict each other's assignment.
TEST_CASE("the assignment of key groups is fixed, whoever leads") {
    head job;
    job.owners.assign(11, inner::nobody);
    job.ties = {{"a", 0}, {"b", 1}, {"c", 2}, {"d", 3}};
    for (const auto& each : job.ties) job.inputs[each.first] = inner::nobody;
    CHECK(owners_with(job, {3, 1, 2}) == "11231112233");
    CHECK(owners_with(job, {3, 1, 2, 5, 4}) == "14231142533");
    head other = job;
    CHECK(owners_with(job, {1, 2, 5, 4}) == "14251142525");
    CHECK(owners_with(other, {4, 1, 2, 5}) == "14251142525");
}

TEST_CASE("a lineage continues only if the next head proves that it descends from the former") {
    head former;
    former.generation = 2;
    former.epoch = 7;
    former.history = {{{.generation = 1, .epoch = 7, .committed_ms = 1000}}};
    head next = former;
    next.generation = 3;
    std::uint64_t known_epoch = 7;

    bool continues = false;
    SUBCASE("it lists the last commit") { continues = true; }
    SUBCASE("it follows a rollback") { next.last_rollback = {3, 6}; }
    SUBCASE("it no longer lists that commit") { next.history.front().epoch = 30; }
    SUBCASE("it lists another commit of that name") { next.history.front().committed_ms = 2000; }
    SUBCASE("only notices have told of the generation's commits") { known_epoch = 8; }
    SUBCASE("it has an append of one of those") {
        known_epoch = 8;
        next.checkpoints.emplace_back().content.journals[0].version = {former.token(), 8};
        continues = true;
    }

    inner::lineage lineages(crdt::replica_id::of("worker", 1));
    const std::uint64_t before = lineages.of(2);
    lineages.on_generation(former, known_epoch, next);
    CHECK((lineages.of(3) == before) == continues);
    CHECK(lineages.of(2) == (continues ? before : 0));
}

} // namespace warm_up_test
