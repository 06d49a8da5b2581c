// SPDX-License-Identifier: Apache-2.0
// What a checkpointer writes, keeps and erases.
#include "../support/stored_cluster.hpp"

#include <stream/detail/checkpointer/janitor.hpp>

namespace retention_test {

using namespace stored_cluster;

TEST_CASE_FIXTURE(cluster, "the store holds the kept checkpoints and nothing else") {
    SUBCASE("one") { options.keep = 1; }
    SUBCASE("three") { options.keep = 3; }
    periods = {1, 2, 5, 1000};
    start(2);
    commit(2);
    for (int i = 0; i < 10; ++i) {
        commit();
        CHECK(kept_epochs().size() == options.keep);
        CHECK(unnamed() == 0);
        CHECK(head().garbage.size() <= 4);
    }
    check_restart(3);
}

TEST_CASE_FIXTURE(cluster, "changed groups share an object, and others are not written again") {
    periods = {1000, 1000, 1000, 1000};
    start();
    commit(4);
    CHECK(objects().size() == 1);
    CHECK(admin.list().front().uploaded_bytes == 0);
    check_restart();
}

TEST_CASE_FIXTURE(cluster, "a group larger than an object is split, and restored in any order") {
    options.object_bytes = 15;
    start();
    commit();
    for (const auto& each : objects()) CHECK(each.second.size() <= 15);
    check_restart(2);
}

TEST_CASE("an object is rewritten once less than half of it is live") {
    for (const bool is_mostly_dead : {false, true}) {
        cluster job;
        job.periods = {1, 1, is_mostly_dead ? 1 : 1000, 1000};
        job.start();
        job.commit();
        const std::string first = job.key_of(3);
        job.commit(2);
        CHECK(job.objects().contains(first) != is_mostly_dead);
        job.check_restart();
    }
}

TEST_CASE_FIXTURE(cluster, "the objects of an epoch that was never committed are erased") {
    options.object_bytes = 40; // more than a page of a scan
    start();
    commit();
    holds = [](const request& r) { return r.what == request::kind::put && r.key == head_key; };
    run_for(2s);
    REQUIRE(unnamed() > 4);
    data.put("checkpoints/job2/objects/1-2-0-0", "another job's");
    holds = {};
    check_restart();
    commit();
    CHECK(unnamed() == 0);
    CHECK(contents_of(data, "checkpoints/job2").size() == 1);

    const std::string late = "checkpoints/job/objects/1-2-0-9";
    data.put(late, "from a member that was frozen");
    run_until([&] { return !data.get(late).value; });
}

TEST_CASE_FIXTURE(cluster, "a store that denies erasing stops neither commits nor the job's end") {
    store.before_write = [](const storage::write& w) {
        if (w.action == storage::action::erase)
            throw storage::store_error(storage::store_error::cause::denied, "access denied");
    };
    start();
    commit(6);
    CHECK(problems() == "old objects cannot be erased: access denied\n");
    CHECK(unnamed() == 4);
    SUBCASE("for ever") {
        input_length = 0;
        run_until([&] { return last().has_finished; });
    }
    SUBCASE("until a later generation") {
        check_restart();
        store.before_write = {};
        commit(4);
        CHECK(unnamed() == 0);
        CHECK(problems() == "");
    }
}

TEST_CASE_FIXTURE(cluster, "a sweep that fails is repeated soon") {
    start();
    commit();
    kill_all();
    data.put("checkpoints/job/objects/1-2-0-0", "an orphan");
    store.before_write = [&](const storage::write& w) {
        if (w.action == storage::action::erase) data.inject(fault::unavailable);
    };
    start();
    commit(8);
    store.before_write = {};
    commit(40);
    CHECK(unnamed() == 0);
}

TEST_CASE("cleanup looks through a head whose garbage is erased once, not in each turn") {
    inner::context with{{.job = "job"}, {}};
    inner::janitor cleaner(with);
    inner::head at;
    at.sequence = 1;
    cleaner.advance(at);
    at.garbage.insert({1, 1, 0, 0}); // only another look could find this
    cleaner.advance(at);
    CHECK(with.requests.empty());
    ++at.sequence;
    cleaner.advance(at);
    CHECK(with.requests.size() == 1);
}

} // namespace retention_test
