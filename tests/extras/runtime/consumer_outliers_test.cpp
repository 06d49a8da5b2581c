// SPDX-License-Identifier: Apache-2.0
// Records with wrong timestamps, and real gaps, which look alike at first.
#include "../support/scratch.hpp"
#include "windowed_job.hpp"

#include <extras/csv.hpp>
#include <extras/zlib/logs.hpp>

#include <format>
#include <fstream>

namespace driver_test::outliers {
namespace {

using std::chrono::seconds;

/// It knows its end, but hands out only what it has fetched.
struct fetching_topic : extras::test_topic {
    std::optional<stream::message> poll_message(std::uint32_t p) {
        if (polled_offset(p) == unreadable) {
            seek(p, unreadable + 1);
            throw stream::unreadable_record("too long", unreadable);
        }
        return polled_offset(p) < fetched ? test_topic::poll_message(p) : std::nullopt;
    }
    bool is_unreachable(std::uint32_t) const { return is_away; }

    bool is_away = false;
    std::uint64_t fetched = ~std::uint64_t{0};
    std::uint64_t unreadable = ~std::uint64_t{0};
};

/// Emits the number of clicks in each session of a user. Half an hour without any ends one.
struct session_job {
    extras::consumer_driver<std::string> test;
    fetching_topic clicks{test.topic(1)};

    session_job() {
        const auto open = test.state().expiring_table<std::string, int>(1);
        test.loop().read("clicks", clicks, [this, open](const consumer_record& click) {
            if (click.is_late) return test.loop().reject(click, "its session may have ended");
            ++open.update(0, click.key, click.event_time + 30min);
        });
        test.loop().expire(open, [this](auto, auto, const std::string& user, int count) {
            test.output().emit(0, user + std::to_string(count));
        });
    }
    void click(seconds time, std::string user = "a") {
        clicks.push(0, {.key = std::move(user), .timestamp = noon + time});
    }
    lines end() {
        test.end();
        return test.rows();
    }
};

TEST_CASE("outliers among live records make none late, even if the producer lags") {
    for (const seconds lag : {0s, 600s}) {
        for (const int count : {1, 2, 6}) {
            CAPTURE(lag);
            CAPTURE(count);
            windowed_job job({.partitions = 1});
            job.test.set_clock(noon);
            job.run_for(5min, 10s, [&](seconds now) {
                job.click(0, now - lag);
                if (now != 30s) return;
                job.commit();
                for (int left = count; left > 0; --left) job.click(0, now + 59min);
            });
            CHECK(job.test.dead_letters().empty());
            CHECK(job.test.rows().size() == 4);
        }
    }
}

TEST_CASE("outliers in a backlog make no record late, and each record counts in its window") {
    for (const int count : {1, 2, 7}) {
        for (const seconds position : {0s, 30s, 290s}) {
            CAPTURE(count);
            CAPTURE(position);
            windowed_job job({.partitions = 1});
            job.test.set_clock(noon + 72h);
            for (seconds time = 0s; time < 5min; time += 10s) {
                for (int left = count; left > 0 && time == position; --left) job.click(0, 24h);
                job.click(0, time);
            }
            job.click(0, 295s);
            job.test.end();
            CHECK(job.test.dead_letters().empty());
            CHECK(job.test.rows() == lines{"0:6/1", "60:6/1", "120:6/1", "180:6/1", "240:7/1",
                                           "86400:" + std::to_string(count) + "/1"});
        }
    }
}

TEST_CASE("a gap ends a session before its next record, however the records arrive") {
    session_job job;
    const std::vector<seconds> times{0min, 1min, 120min, 121min, 300min};
    SUBCASE("in a backlog") {
        for (const seconds time : times) job.click(time);
    }
    for (const seconds skew : {0s, 5s, 600s}) {
        SUBCASE(("live, from a clock that is ahead by " + text_of(noon + skew)).c_str()) {
            for (const seconds time : times) {
                job.test.set_clock(noon + time);
                job.click(time + skew);
                job.test.commit();
            }
        }
    }
    CHECK(job.end() == lines{"a2", "a2", "a1"});
}

TEST_CASE("a late record or a bad one after a gap does not hide the gap") {
    session_job job;
    job.click(0min);
    job.test.commit();
    job.click(120min);
    SUBCASE("one from the gap") { job.click(5min); }
    SUBCASE("several from 1970") {
        for (int left = 3; left > 0; --left) job.clicks.push(0, {.timestamp = timestamp()});
    }
    SUBCASE("an unreadable one") {
        job.click(0min);
        job.clicks.unreadable = 2;
    }
    for (seconds time = 121min; time < 127min; time += 1min) job.click(time);
    CHECK(job.end() == lines{"a1", "a7"});
    CHECK(!job.test.dead_letters().empty());
}

TEST_CASE("a record waits for those that the source is still to fetch, and a commit skips none") {
    session_job job;
    job.test.set_clock(noon + 48h);
    job.click(0s);
    job.click(24h, "outlier");
    job.click(1min);
    job.click(2min);
    for (const std::uint64_t fetched : {2U, 3U}) {
        job.clicks.fetched = fetched;
        job.test.commit();
        job.test.crash();
        CHECK(job.test.loop().watermark(0) <= noon);
    }
    job.test.advance_clock(10s);
    job.clicks.fetched = 4;
    CHECK(job.end() == lines{"a3", "outlier1"});
    CHECK(job.test.dead_letters().empty());
}

TEST_CASE("a record does not wait for good for a source that stays behind") {
    session_job job;
    job.test.set_clock(noon + 48h);
    for (const seconds time : {0h, 2h, 4h}) job.click(time);
    job.clicks.fetched = 2;
    SUBCASE("if that is unreachable") { job.clicks.is_away = true; }
    SUBCASE("after the timeout") {
        for (int left = 33; left > 0; --left) job.test.advance_clock(1s);
        CHECK(has_logged(job.test, "input_stalled"));
    }
    job.test.commit();
    CHECK(job.test.rows() == lines{"a1"});
}

TEST_CASE("a straggler right after a gap does not hide the gap") {
    session_job job;
    job.click(0min);
    job.test.commit();
    job.click(120min);
    job.click(119min, "b");
    CHECK(job.end() == lines{"a1", "b1", "a1"});
}

TEST_CASE("a record that leads those of a slower producer joins with its row") {
    for (const auto lag : {10ms, 5000ms, 600'000ms}) {
        extras::consumer_driver<std::string> test;
        auto &rows = test.topic(1), &orders = test.topic(1);
        const auto known = test.state().table<std::string, int>(1);
        test.loop().read("rows", rows, [=](const auto& row) { known.put(0, row.key); },
                         {.is_table = true});
        test.loop().read("orders", orders, [&](const consumer_record& order) {
            if (order.key != "slow")
                test.output().emit(0, known.contains(0, order.key) ? "+" : "-");
        });
        for (int i = 0; i < 20; ++i) {
            const timestamp time = noon + i * 10s;
            rows.push(0, {std::to_string(i), "", time - 5ms});
            orders.push(0, {std::to_string(i), "", time});
            for (int left = 8; left > 0; --left) orders.push(0, {"slow", "", time - lag});
        }
        test.end();
        CHECK(test.rows() == lines(20, "+"));
    }
}

TEST_CASE("a restore does not forget the lag of a producer") {
    windowed_job job({.partitions = 1});
    job.test.set_clock(noon);
    job.run_for(5min, 10s, [&](seconds now) {
        job.click(0, now - 10min);
        if (now != 30s) return;
        job.commit();
        job.test.crash();
        job.click(0, now + 59min);
    });
    CHECK(job.test.dead_letters().empty());
}

TEST_CASE("bad records confirm no outlier, and good ones among them still close windows") {
    for (const std::optional<timestamp> bad_time : {std::optional<timestamp>(), {noon + 100h}}) {
        windowed_job job({.partitions = 1});
        job.test.set_clock(noon + 72h);
        for (const seconds time : {0s, 86400s, 60s, 120s, 180s}) {
            job.click(0, time);
            for (int left = 8; left > 0; --left) job.clicks.push(0, {.timestamp = bad_time});
        }
        CHECK(job.commit() == lines{"0:1/1", "60:1/1"});
        CHECK(job.test.dead_letters().size() == 40);
    }
}

TEST_CASE("two outliers amid bad records do not confirm each other across good ones") {
    windowed_job job({.partitions = 1});
    job.test.set_clock(noon + 72h);
    for (const seconds time : {0s, 60s}) {
        job.click(0, time);
        job.click(0, time + 1s);
        job.click(0, 24h);
        for (int left = 8; left > 0; --left) job.clicks.push(0, {});
    }
    job.click(0, 120s);
    CHECK(job.commit() == lines{"0:2/1", "60:2/1"});
    CHECK(job.loop.watermark(0) == noon + 120s);
}

TEST_CASE("the windows of a producer whose clock is ahead close by the consumer's clock") {
    windowed_job job({.partitions = 1});
    job.test.set_clock(noon);
    job.run_for(1min, 10s, [&](seconds now) { job.click(0, now - 1h); });
    job.run_for(14min, 10s, [&](seconds now) {
        job.click(0, now + 10min);
        CHECK(job.loop.watermark(0) <= noon + now);
    });
    CHECK(job.test.rows() == lines{"-3600:6/1", "660:6/1", "720:6/1", "780:6/1"});
    CHECK(logged(job.test, "windows_waiting") == "");
}

TEST_CASE("an outlier in a stream or in a table does not change what other records join with") {
    for (const bool is_in_table : {false, true}) {
        extras::consumer_driver<std::string> test;
        auto &prices = test.topic(1), &orders = test.topic(1);
        const auto table = test.state().table<std::string, std::string>(1);
        const auto put = [=](const auto& row) { table.put(0, row.key, std::string(row.bytes)); };
        test.loop().read("prices", prices, put, {.is_table = true});
        test.loop().read("orders", orders, [&](const consumer_record& order) {
            if (order.key == "tea") test.output().emit(0, table.find(0, "tea").value_or("none"));
        });
        test.set_clock(noon + 72h);
        for (const int minute : {0, 1, 2}) {
            const timestamp time = noon + minute * 1min;
            if (minute == 1) (is_in_table ? prices : orders).push(0, {"cake", "", time + 24h});
            prices.push(0, {"tea", std::to_string(minute), time});
            orders.push(0, {"tea", "", time + 5s});
        }
        test.end();
        CHECK(test.rows() == lines{"0", "1", "2"});
    }
}

TEST_CASE("records that were read ahead keep their fields, and their letters their headers") {
    extras::consumer_driver<std::string> test;
    auto& topic = test.topic(1);
    extras::csv clicks(topic, {.columns = {"at", "user"}});
    int calls = 0;
    const auto time_of = [&](const stream::message& click) { return ++calls, click.time("at"); };
    const auto reject = [&](const consumer_record& click) {
        test.loop().reject(click, std::string(click.text("user")));
    };
    test.loop().read("clicks", clicks, reject, {.time_of = time_of});
    for (int day = 10; day < 30; ++day) {
        const std::string name = std::to_string(day);
        topic.push(0, {.bytes = std::format(R"(2026-01-{0} 12:00:00,"a""{0}")", name),
                       .headers = {{"trace", name}}});
    }
    test.commit();
    CHECK(calls == 20);
    REQUIRE(test.dead_letters().size() == 20);
    for (const stream::dead_letter& letter : test.dead_letters()) {
        const std::string name = std::to_string(10 + letter.offset);
        CHECK(letter.detail == "a\"" + name);
        CHECK(letter.headers == decltype(letter.headers){{"trace", name}});
    }
}

TEST_CASE("an outlier in one of several logs makes no line late, wherever their turns end") {
    const extras_test::scratch folder;
    const int lines_of_log = 200;
    for (const char* name : {"one.log", "two.log"}) {
        std::ofstream log(folder.path() / name);
        for (int line = 0; line < lines_of_log; ++line)
            log << (line % 64 == 63 ? 1'000'000 : 10 * line) << '\n';
    }
    extras::logs files({(folder.path() / "*.log").string()}, {.complete = true, .in_order = true});
    extras::consumer_driver<std::string> test;
    const auto time_of = [](const stream::message& line) {
        return noon + seconds(std::stoi(std::string(line.bytes)));
    };
    const auto note = [&](const consumer_record& line) {
        test.output().emit(0, line.is_late ? "late" : "on time");
        if (line.bytes == "500") test.loop().reject(line, "for its place");
    };
    test.loop().read("files", files, note, {.time_of = time_of});
    test.end();
    CHECK(test.rows() == lines(2 * lines_of_log, "on time"));
    REQUIRE(test.dead_letters().size() == 2);
    CHECK(test.dead_letters()[0].place.ends_with(".log, byte 189"));
}

} // namespace
} // namespace driver_test::outliers
