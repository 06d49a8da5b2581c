// SPDX-License-Identifier: Apache-2.0
// Changing the windows and totals of a running job.
#include "windowed_job.hpp"

namespace driver_test {
namespace {

using doctest::Contains;

TEST_CASE("an older program goes on after a canary, and keeps the canary's field of the total") {
    windowed_job canary;
    canary.adds_users_to_total = true;
    canary.click_everywhere(0s);
    canary.commit();

    windowed_job<fewer_totals> older({.from = canary.test.checkpoint()});
    older.click_everywhere(60s);
    CHECK(older.commit() == lines{"0:2"});
    CHECK(older.total() == 4);

    // The last commit lacks the users, so the newer program has no total until its first one.
    windowed_job newer({.from = older.test.checkpoint()});
    newer.test.run();
    CHECK(!newer.loop.committed_total().is_here);
    newer.commit();
    CHECK(newer.total() == 4);
    CHECK(newer.loop.committed_total().value.value_or(totals()).users.size() == 1);
}

/// Adds users of 100 kB to the total, in both key groups, until the job throws.
extras::test_checkpoint outgrown_total() {
    windowed_job job({.size = 0s});
    job.adds_users_to_total = true;
    const auto add_users = [&](int first, int last) {
        for (int i = first; i < last; ++i)
            job.click(i % 2 == 0 ? 0 : 1, 0s, std::to_string(i) + std::string(100'000, '.'));
        job.commit();
        job.test.advance_clock(1s);
    };
    add_users(0, 10);
    CHECK(!has_logged(job.test, "totals_large"));
    add_users(10, 20);
    CHECK(logged(job.test, "totals_large").starts_with("the running total has 2000"));
    CHECK_THROWS_WITH_AS(add_users(20, 21), Contains("empties its largest"), std::length_error);
    return job.test.checkpoint();
}

TEST_CASE("a total is reported at half of its limit, and the runbook's program empties it") {
    windowed_job job({.size = 0s, .from = outgrown_total()});
    const auto empty = [&](std::uint32_t group) { job.loop.total(group).users = {}; };
    job.after_click = [&] { empty(0); };
    job.loop.every(1s, empty); // group 1 gets no more records
    job.commit();
    job.test.advance_clock(1s);
    job.commit();
    CHECK(job.total() == 21);
    CHECK(job.loop.committed_total().value.value_or(totals()).users.size() == 0);
}

/// Minutes 0 and 1 are complete or sent, and 3 and 7 are open.
extras::test_checkpoint job_with_minutes() {
    windowed_job job({.timing = {.delay = 5min}});
    job.click_everywhere(0s);
    for (const auto time : {1min, 3min, 7min}) job.click(0, time);
    CHECK(job.commit().empty());
    return job.test.checkpoint();
}

TEST_CASE("a new size begins at a common multiple, after the stored windows, and keeps the total") {
    windowed_job job({.size = 150s, .from = job_with_minutes()});
    CHECK(job.loop.resize_windows(1min, noon + 6min) == noon + 10min);
    for (const auto time : {9min, 10min, 12min}) job.click_everywhere(time);
    CHECK(job.commit() == lines{"0:2/1", "60:1/1", "180:1/1", "420:1/1", "540:2/1"});
    CHECK_THROWS_WITH(windowed_job({.from = job.test.checkpoint()}).commit(),
                      Contains("windows of 150000 ms"));

    windowed_job later({.size = 150s, .from = job.test.checkpoint()});
    later.click(0, 13min);
    later.test.end();
    CHECK(later.test.rows() == lines{"600:4/1", "750:1/1"});
    CHECK(later.total() == 12);
    CHECK(!has_logged(job.test, "window_partial"));
}

TEST_CASE("until the boundary, the former program can take over a job whose windows are resized") {
    windowed_job canary({.size = 5min, .from = job_with_minutes()});
    canary.loop.resize_windows(1min, noon + 1h);
    canary.click_everywhere(20min);
    canary.commit();
    windowed_job former({.from = canary.test.checkpoint()});
    former.test.end();
    CHECK(former.test.rows() == lines{"1200:2/1"});
}

TEST_CASE("a new size is refused without the call, with too early a time, or while it is needed") {
    CHECK_THROWS_WITH(windowed_job({.size = 5min, .from = job_with_minutes()}).commit(),
                      Contains("needs resize_windows"));

    windowed_job early({.size = 5min, .from = job_with_minutes()});
    early.loop.resize_windows(1min, noon + 5min);
    CHECK_THROWS_WITH(early.commit(), Contains("needs a later time"));

    windowed_job job({.size = 5min, .timing = {.delay = 1h}, .from = job_with_minutes()});
    CHECK_THROWS_AS(job.loop.resize_windows(5min, noon), std::invalid_argument);
    CHECK_THROWS_AS(job.loop.resize_windows(1min, stream::end_of_time), std::invalid_argument);
    job.loop.resize_windows(1min, noon + 10min);
    job.click_everywhere(10min);
    job.commit();
    CHECK_THROWS_WITH(windowed_job({.size = 5min, .from = job.test.checkpoint()}).commit(),
                      Contains("windows of 60000 ms"));
}

TEST_CASE("if a resize is moved to a later time, windows overlap, but each record counts once") {
    windowed_job first({.size = 5min, .from = job_with_minutes()});
    first.loop.resize_windows(1min, noon + 10min);
    first.click_everywhere(610s);
    first.commit();

    windowed_job second({.size = 5min, .from = first.test.checkpoint()});
    second.loop.resize_windows(1min, noon + 20min);
    lines rows;
    for (const auto time : {11min, 12min, 15min}) {
        second.click_everywhere(time);
        std::ranges::copy(second.commit(), std::back_inserter(rows));
    }
    CHECK(rows == lines{"660:2/1", "600:2/1", "720:2/1"});
    CHECK(logged(second.test, "window_partial").find("overlaps") != std::string::npos);
}

TEST_CASE("a key group that is added after a drop does not carry it out again") {
    windowed_job dropping({.partitions = 1});
    dropping.loop.drop_totals();
    dropping.commit();
    windowed_job grown({.from = dropping.test.checkpoint()});
    grown.click_everywhere(0s);
    grown.commit();

    windowed_job again({.partitions = 3, .from = grown.test.checkpoint()});
    again.loop.drop_totals();
    again.commit();
    CHECK(again.total() == 2);
    CHECK(!has_logged(again.test, "totals_dropped"));
}

TEST_CASE("a drop that was never committed leaves the driver's checkpoint as it was") {
    windowed_job first({.partitions = 1});
    first.loop.drop_totals();
    first.click(0, 0s);
    first.commit();
    windowed_job canary({.partitions = 1, .from = first.test.checkpoint()});
    canary.loop.drop_totals(2);
    canary.test.run();

    windowed_job grown({.from = canary.test.checkpoint()});
    grown.commit();
    CHECK(!has_logged(grown.test, "window_partial"));
    CHECK(grown.loop.committed_total().value.value_or(totals()).clicks.value() == 1);
}

TEST_CASE("totals of another type are refused, until drop_totals erases them and nothing else") {
    windowed_job first;
    const auto names = first.test.state().table<std::string, std::string>(1);
    first.after_click = [&] { names.put(0, "anna", "Anna"); };
    first.adds_users_to_total = true;
    first.click(0, 0s);
    first.click(0, 60s);
    first.commit();
    CHECK_THROWS_WITH(windowed_job<other_totals>({.from = first.test.checkpoint()}).commit(),
                      Contains("call drop_totals"));

    windowed_job<other_totals> second({.from = first.test.checkpoint()});
    const auto kept = second.test.state().table<std::string, std::string>(1);
    second.loop.drop_totals();
    second.click_everywhere(120s);
    second.test.run();
    second.test.crash();
    CHECK(second.commit().empty());
    CHECK(has_logged(second.test, "totals_dropped"));
    CHECK(second.loop.query(kept, 0, "anna").get().value == "Anna");
    second.test.crash();
    second.click_everywhere(180s);
    CHECK(second.commit() == lines{"120:2"});
    CHECK(second.total() == 4);

    windowed_job<other_totals> without_call({.from = second.test.checkpoint()});
    without_call.commit();
    CHECK(without_call.total() == 4);
    CHECK_THROWS(windowed_job({.from = without_call.test.checkpoint()}).commit());

    windowed_job again({.from = without_call.test.checkpoint()});
    again.loop.drop_totals(2);
    again.click(1, 1h);
    again.test.end();
    CHECK(again.test.rows() == lines{"3600:1/1"});
    CHECK(again.total() == 1);
}

TEST_CASE("drop_totals also erases totals of the same type, even in groups that get no record") {
    windowed_job job({.from = job_with_minutes()});
    job.loop.drop_totals();
    job.commit();
    windowed_job later({.from = job.test.checkpoint()});
    later.test.end();
    CHECK(later.test.rows().empty());
    CHECK(later.total() == 0);
}

TEST_CASE("a handler that uses another key group is warned of once, but not for a query") {
    for (const std::string use : {"query", "table", "row", "total"}) {
        windowed_job job;
        const auto counts = job.test.state().table<std::string, std::string>(1);
        job.after_click = [&] {
            if (use == "query") job.loop.query(counts, 0, "all").get();
            if (use == "table") counts.contains(0, "all");
            if (use == "row") job.test.output().emit(0, "all");
            if (use == "total") job.loop.total(0);
        };
        job.click_everywhere(0s);
        job.commit();
        job.click_everywhere(60s);
        job.test.end();
        CHECK(logged(job.test, "foreign_key_group") ==
              (use == "query" ? ""
                              : "a handler of key group 1 has used key group 0, which throws as "
                                "soon as another worker owns that\n"));
    }
}

} // namespace
} // namespace driver_test
