// SPDX-License-Identifier: Apache-2.0
#include "windowed_job.hpp"

#include <stdexcept>

namespace driver_test {
namespace {

TEST_CASE("a window comes once the slowest group has closed it, with the merge of all") {
    windowed_job job;
    job.click(0, 1s);
    job.click(1, 2s);
    job.click(1, 3s, "bert");
    job.click(1, 200s);
    CHECK(job.commit().empty());
    job.test.crash();
    job.click(0, 60s);
    job.throws_once = true;
    CHECK_THROWS_AS(job.commit(), std::domain_error);
    CHECK(job.commit() == lines{"0:3/2"});

    job.click(0, 59s);
    job.clicks.push(0, {.key = "without a time"});
    job.test.crash();
    job.test.end();
    CHECK(job.test.rows() == lines{"60:1/1", "180:1/1"});
    CHECK(job.test.dead_letters().size() == 2);
    CHECK(job.total() == 7);
}

TEST_CASE("the total is that of the last commit, and stays whole while groups are unchanged") {
    windowed_job job({.size = 0s});
    job.click(0, 0s);
    job.test.run();
    CHECK(!job.loop.committed_total().is_here);
    job.commit();
    CHECK(job.total() == 1);
    job.click(1, 0s);
    job.test.crash();
    CHECK(job.total() == 1);
    job.commit();
    CHECK(job.total() == 2);
    CHECK_THROWS_AS(job.loop.total(0), std::logic_error);
}

TEST_CASE("a new partition reopens no window") {
    windowed_job job;
    job.click_everywhere(0s);
    job.click_everywhere(60s);
    CHECK(job.commit() == lines{"0:2/1"});

    windowed_job grown({.partitions = 3, .from = job.test.checkpoint()});
    grown.click(2, 30s);
    grown.click(2, 61s);
    grown.test.end();
    CHECK(grown.test.rows() == lines{"60:3/1"});
    CHECK(grown.test.dead_letters().size() == 1);
}

TEST_CASE("another size of windows is refused, and a struct may gain fields") {
    windowed_job<fewer_totals> older;
    older.click_everywhere(0s);
    older.click(1, 60s);
    older.commit();
    CHECK_THROWS_WITH(windowed_job({.size = 30s, .from = older.test.checkpoint()}).commit(),
                      doctest::Contains("windows of 60000 ms"));

    windowed_job newer({.from = older.test.checkpoint()});
    newer.click(0, 1s);
    newer.test.end();
    CHECK(newer.test.rows() == lines{"0:3/1", "60:1/0"});
    CHECK(newer.total() == 4);
}

TEST_CASE("a program with only the total keeps the windows for one that handles them") {
    windowed_job first;
    first.click_everywhere(0s);
    first.commit();
    windowed_job second({.size = 0s, .from = first.test.checkpoint()});
    second.click_everywhere(120s);
    CHECK(second.commit().empty());
    CHECK(has_logged(second.test, "windows_kept"));
    CHECK(windowed_job({.from = second.test.checkpoint()}).commit() == lines{"0:2/1"});
}

TEST_CASE("a group that reads only a table follows the streams, and holds up no window") {
    windowed_job job({.partitions = 1});
    auto& profiles = job.test.topic(2);
    job.loop.read("profiles", profiles, [&](const consumer_record& each) { job.on_click(each); },
                  {.is_table = true});
    profiles.push(1, {.key = "bert", .timestamp = noon});
    job.click(0, 0s);
    CHECK(job.commit().empty());
    job.click(0, 60s);
    CHECK(job.commit() == lines{"0:2/2"});

    profiles.push(1, {.key = "carl", .timestamp = noon});
    profiles.push(1, {.key = "dora", .timestamp = noon + 1h});
    job.test.end();
    CHECK(job.test.rows() == lines{"60:1/1", "3600:1/1"});
    CHECK(job.test.dead_letters().size() == 1);
}

TEST_CASE("a timer may add to the window of its own time, however far the watermark has jumped") {
    extras::consumer_driver<std::string, fewer_totals> test;
    auto& loop = test.loop();
    auto& clicks = test.topic(1);
    const auto sessions = test.state().expiring_table<std::string>(1);
    loop.read("clicks", clicks, [&](const consumer_record& click) {
        sessions.update(0, click.key, click.event_time + 30s);
    });
    loop.expire(sessions, [&](auto group, timestamp deadline, auto&, auto&) {
        fewer_totals* part = loop.window(group, deadline);
        REQUIRE(part != nullptr);
        part->clicks.increment(loop.id_of(group));
    });
    loop.on_window(1min, [&](auto group, timestamp start, const fewer_totals& all) {
        test.output().emit(group, text_of(start) + ':' + crdt::to_string(all.clicks.value()));
    });
    clicks.push(0, {.key = "anna", .timestamp = noon});
    clicks.push(0, {.key = "bert", .timestamp = noon + 1h});
    test.end();
    CHECK(test.rows() == lines{"0:1", "3600:1"});
}

TEST_CASE("a quiet partition holds up the windows and is named, unless it is idle") {
    for (const std::chrono::seconds idle : {0s, 10s}) {
        windowed_job job({.timing = {.idle = idle, .idle_follows_clock = idle != 0s}});
        job.click_everywhere(0s);
        job.commit();
        job.click(0, 75s);
        CHECK(job.commit() == (idle == 0s ? lines{} : lines{"0:2/1"}));
        job.test.advance_clock(2s);
        CHECK(has_logged(job.test, "windows_waiting") == (idle == 0s));
        if (idle == 0s) CHECK(job.test.log().back().message.find("clicks/1") != std::string::npos);
    }
}

TEST_CASE("an input that is behind is named too, without the advice to set idle") {
    unreliable_topic behind{.records = {}, .is_confirmed = false};
    windowed_job job({.partitions = 1});
    job.loop.read("behind", behind, [](const consumer_record&) {});
    job.click(0, 0s);
    job.test.advance_clock(1min);
    job.test.advance_clock(1min);
    const auto entry =
        std::ranges::find(job.test.log(), "windows_waiting", &extras::log_record::event);
    REQUIRE(entry != job.test.log().end());
    CHECK(entry->message.ends_with("it is behind, or has an open transaction"));
}

std::string large_user(std::size_t bytes, int number) {
    return std::to_string(number) + std::string(bytes, 'x');
}

TEST_CASE("a backlog of windows goes out over several epochs") {
    windowed_job job({.partitions = 4});
    constexpr int windows = 8;
    for (int p = 0; p < 4; ++p)
        for (int minute = 0; minute < windows; ++minute)
            job.click(std::uint32_t(p), minute * 60s, large_user(p == 0 ? 100'000 : 400'000, p));
    job.test.end();
    lines expected;
    for (int minute = 0; minute < windows; ++minute)
        expected.push_back(std::to_string(minute * 60) + ":4/4");
    CHECK(job.test.rows() == expected);
    CHECK(job.loop.committed_total().epoch > 2 * windows);
}

TEST_CASE("a window or a total that outgrows the head is named, and nothing is lost") {
    for (const bool is_total : {false, true}) {
        windowed_job job({.size = is_total ? 0s : 60s});
        job.adds_users_to_total = is_total;
        job.click(0, 0s, large_user(1'200'000, 0));
        job.commit();
        job.click(is_total ? 1 : 0, 1s, large_user(1'200'000, 1));
        const std::string name = is_total ? "the running total has 24000"
                                          : "starts at 1767268800000 ms since 1970 has 24000";
        CHECK_THROWS_WITH_AS(job.commit(), doctest::Contains(name.c_str()), std::length_error);

        job.max_user_bytes = 10;
        job.test.end();
        CHECK(job.test.rows() == (is_total ? lines{} : lines{"0:2/2"}));
        CHECK(job.total() == 2);
    }
}

} // namespace
} // namespace driver_test
