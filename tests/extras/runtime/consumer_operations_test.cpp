// SPDX-License-Identifier: Apache-2.0
// What an operator sees of a consumer.
#include "consumer_job.hpp"

namespace consumer_operations_test {

struct waking_topic : consumer_test::topic {
    std::shared_ptr<joinery::extras::detail::wakeup> reader;
    int polls = 0;

    auto poll_message(std::uint32_t p) {
        ++polls;
        return topic::poll_message(p);
    }
};

} // namespace consumer_operations_test

template <>
struct joinery::extras::detail::source_wakeup<consumer_operations_test::waking_topic> {
    static bool connect(auto& source, const std::shared_ptr<wakeup>& reader) {
        source.reader = reader;
        return true;
    }
};

namespace consumer_operations_test {

using namespace consumer_test;

TEST_CASE_FIXTURE(consumer_job, "a stopped input is on /status and /metrics, and not on /readyz") {
    clicks.is_failing = true;
    consumer_worker one(*this);
    one.count_clicks();
    CHECK(one.shows("/status", "the input clicks/0 has stopped: access denied"));
    CHECK(one.shows("/metrics", R"(event="input_stopped"} 1)"));
    CHECK(one.shows("/metrics", R"(topic="clicks",partition="0"} 1)"));
    CHECK(page_of(one.host, "/readyz").ends_with("\r\n\r\nready\n"));
}

TEST_CASE_FIXTURE(consumer_job, "a sink that is away is a problem until it takes the output") {
    clicks.all[0].records = {{1, "a"}};
    sink.refuses_commits = true;
    consumer_worker one(*this);
    one.count_clicks();
    CHECK(one.shows("/status", "waits for the sink: the sink is away"));
    const std::string undelivered = "undelivered_bytes{node=\"" + one.host.identity().name + "\"} ";
    CHECK(one.shows("/metrics", undelivered + std::to_string(one.output.undelivered_bytes())));
    sink.refuses_commits = false;
    CHECK(one.shows("/status", R"("problems": [])"));
    CHECK(one.shows("/metrics", undelivered + "0\n"));
}

TEST_CASE_FIXTURE(consumer_job, "a write function that blocks is named, with its key group") {
    options.epoch_timeout = 1s;
    clicks.all.resize(3);
    clicks.all[2].records = {{1, "a"}};
    std::atomic<bool> is_blocked = true;
    extras::host machine = host();
    stream::keyed_state state;
    extras::threaded_outbox<int> output(
        machine, state, [this] { return memory_sink{sink}; },
        [&](lines& /*rows*/, int /*row*/) { eventually([&] { return !is_blocked; }); });
    extras::consumer<int> loop(machine, state, output);
    loop.read("clicks", clicks, [&](const auto& click) { output.emit(click.group, 1); });
    loop.start(opener(), options);

    CHECK(eventually([&] { return loop.step(5ms), has_logged("sink_failed"); }));
    CHECK(logs("sink_failed", "the program's write function has not returned for key group 2"));
    is_blocked = false;
    CHECK(eventually([&] { return loop.step(5ms), loop.problems().empty(); }));
}

TEST_CASE_FIXTURE(consumer_job, "a state that is full after a few records warns once") {
    std::size_t value_bytes = 20'000;
    SUBCASE("with large values") {}
    SUBCASE("but not with small ones") { value_bytes = 100; }
    const std::size_t count = 1'000'000 / value_bytes;
    clicks.all[0].records.resize(count, {1, "a"});
    extras::host machine = host();
    stream::keyed_state state({.max_pending_bytes = 50'000});
    const auto values = state.table<std::uint64_t, std::string>(1);
    extras::threaded_outbox<int> output(
        machine, state, [this] { return memory_sink{sink}; }, [](lines& /*rows*/, int /*row*/) {});
    extras::consumer<int> loop(machine, state, output);
    std::size_t handled = 0;
    loop.read("clicks", clicks, [&](const extras::consumer_record& click) {
        values.put(click.group, handled++, std::string(value_bytes, 'v'));
    });
    loop.start(opener(), options);

    REQUIRE(eventually([&] { return loop.step(5ms), handled == count; }));
    const std::lock_guard held(guard);
    const std::string warnings = log["state_full"];
    CHECK(std::ranges::count(warnings, '\n') == (value_bytes == 100 ? 0 : 1));
    CHECK((warnings.empty() || warnings.find("max_pending_bytes") != std::string::npos));
}

TEST_CASE_FIXTURE(consumer_job, "records, dead letters, lag and watermark are on /metrics") {
    struct topic_with_end : topic {
        std::optional<std::uint64_t> end_offset(std::uint32_t) const { return 18; }
    } source;
    source.is_confirmed = false;
    source.all[0].records = {{2000, "a"}, {2500, "bad"}, {3500, "bad"}};
    source.all[0].records.resize(11, {3500, "b"});
    consumer_worker one(*this);
    one.loop.read("clicks", source, [](const extras::consumer_record& click) {
        if (click.bytes == "bad") throw stream::bad_field("no amount");
    });
    one.start();
    const std::string input =
        "{node=\"" + one.host.identity().name + R"(",topic="clicks",partition="0")";
    CHECK(one.shows("/metrics", "joinery_job_records_total" + input + "} 11\n"));
    CHECK(one.shows("/metrics", "joinery_job_dead_letters_total" + input + ",reason=\"bad\"} 2\n"));
    CHECK(one.shows("/metrics", "joinery_job_lag_offsets" + input + "} 7\n"));
    CHECK(one.shows("/metrics", "joinery_job_watermark_seconds" + input + "} 3.500\n"));
    CHECK(logs("dead_letter", "offset 1 of clicks/0 is a dead letter (bad): no amount"));
}

TEST_CASE_FIXTURE(consumer_job, "an exception keeps its type, and the log names its cause") {
    clicks.all[0].records = {{1, "a"}, {2, "poison"}};
    consumer_worker one(*this);
    const auto check = [](std::string_view text) {
        if (text == "poison") throw std::out_of_range("stoi");
    };
    std::string place = "offset 1 of the input clicks/0";
    SUBCASE("in a record's handler") {
        one.loop.read("clicks", clicks, [&](const auto& click) { check(click.bytes); });
    }
    SUBCASE("in time_of") {
        const auto time_of = [&](const stream::message& click) {
            check(click.bytes);
            return timestamp();
        };
        one.loop.read("clicks", clicks, one.counter(), {.time_of = time_of});
    }
    SUBCASE("in a timer's handler") {
        one.loop.read("clicks", clicks, [&](const extras::consumer_record& click) {
            one.timers.set(click.group, click.event_time, click.bytes);
        });
        one.loop.on_timer(one.timers, [&](auto, timestamp, const std::string& key) { check(key); });
        place = "a timer of key group 0 for 2 ms since 1970";
    }
    one.start();
    CHECK_THROWS_WITH_AS(one.reaches([] { return false; }), "stoi", std::out_of_range);
    CHECK(logs("handler_failed", place + ": stoi"));
}

TEST_CASE_FIXTURE(consumer_job, "an operator can make single records dead letters") {
    clicks.all[0].records = {{1, "a"}, {2, "poison"}, {3, "b"}, {4, "poison"}};
    const auto start_with = [](consumer_worker& worker, const char* records) {
        ::setenv("JOINERY_CONSUMER_REJECT", records, 1);
        worker.start();
    };
    consumer_worker one(*this);
    one.loop.read("clicks", clicks, one.counter());
    for (const char* wrong : {"clicks/0", "clicks:1", "clicks/0:", "clicks/0:-1", "clicks/0:1 ",
                              ",", "clicks/0:18446744073709551616"})
        CHECK_THROWS_WITH(start_with(one, wrong), doctest::Contains("a list such as"));
    start_with(one, "clicks/0:1,clicks/1:2,clicks/0:3,click/0:0");
    CHECK(one.delivers({"a1", "b1"}));
    CHECK(one.reaches([&] { return letters() == lines{"bad 1", "bad 3"}; }));
    CHECK(logs("records_rejected", "click/0, which this program does not read"));
    ::unsetenv("JOINERY_CONSUMER_REJECT");
}

TEST_CASE_FIXTURE(consumer_job, "topics that grow apart are a problem until they match again") {
    consumer_worker one(*this);
    one.loop.read("profiles", profiles, one.counter(), {.is_table = true});
    one.count_clicks();
    one.run_epochs(1);
    clicks.all.push_back({{{1, "a"}}});
    CHECK(one.shows("/status", "profiles has 1 partitions and clicks has 2"));
    CHECK(one.delivers({"a1"}));
    profiles.all.emplace_back();
    CHECK(one.shows("/status", R"("problems": [])"));
}

TEST_CASE_FIXTURE(consumer_job, "a job keeps up with bad records whose handler has changed state") {
    options.interval = 1h; // the replay is committed at once
    lines expected;
    for (int count = 1; count <= 1000; ++count) {
        clicks.all[0].records.insert(clicks.all[0].records.end(), {{1, "a"}, {1, "bad"}});
        expected.push_back("a" + std::to_string(count));
    }
    consumer_worker one(*this);
    one.loop.read("clicks", clicks, [count = one.counter()](const extras::consumer_record& click) {
        count(click);
        if (click.bytes == "bad") click.text("missing");
    });
    one.start();
    CHECK(one.reaches([&] { return !letters().empty(); }));
    REQUIRE(one.reaches([&] { return one.handled == 2002; }));
    one.stop();
    CHECK(rows() == expected);
    CHECK(letters().size() == 1000);
    CHECK(logs("handler_undone", "offset 1 of the input clicks/0"));
}

TEST_CASE_FIXTURE(consumer_job, "a table that is changed between steps is refused and restored") {
    clicks.all[0].records = {{1, "a"}};
    consumer_worker one(*this);
    one.count_clicks();
    REQUIRE(one.delivers({"a1"}));
    CHECK(one.counts.find(0, "a") == 1);
    one.run_epochs(2);
    CHECK_THROWS_WITH(one.output.send(0, "outside"), doctest::Contains("only the handlers"));
    one.counts.put(0, "a", 5);
    CHECK_THROWS_WITH(one.loop.step(), doctest::Contains("only its handlers may change a table"));
    clicks.all[0].records.emplace_back(2, "a");
    CHECK(one.delivers({"a1", "a2"}));
}

TEST_CASE_FIXTURE(consumer_job, "an idle consumer carries out the drop of a table") {
    clicks.all[0].records = {{1, "a"}};
    {
        consumer_worker older(*this);
        const auto table = older.state.table<std::string, int>(3);
        older.loop.read("clicks", clicks, [&](const extras::consumer_record& click) {
            for (char each = 0; each < 100; ++each) // more than one slice
                table.put(click.group, std::string(60'000, each), 1);
            older.output.emit(click.group, "written");
        });
        older.start();
        REQUIRE(older.delivers({"written"}));
        older.stop();
    }
    consumer_worker newer(*this);
    newer.state.drop_table(3);
    newer.count_clicks();
    REQUIRE(newer.reaches([&] { return newer.state.is_dropped(3); }));
    CHECK(newer.handled == 0);
    CHECK(newer.state.live_bytes() < 1000);
}

TEST_CASE_FIXTURE(consumer_job, "an idle consumer sleeps until its source wakes it") {
    options.interval = 5s;
    waking_topic source;
    consumer_worker one(*this);
    one.loop.read("clicks", source, one.counter());
    one.start();
    REQUIRE(one.reaches([&] { return source.polls != 0; }));
    const auto polls_in_a_step = [&] {
        source.polls = 0;
        one.loop.step(300ms);
        return source.polls;
    };
    CHECK(polls_in_a_step() < 30);

    std::atomic<bool> is_over = false;
    std::thread fetcher([&] {
        for (; !is_over; std::this_thread::sleep_for(1ms)) source.reader->notify();
    });
    CHECK(eventually([&] { return polls_in_a_step() > 30; }));
    is_over = true;
    fetcher.join();
}

TEST_CASE_FIXTURE(consumer_job, "a step returns after one slow call of a handler") {
    clicks.all[0].records.assign(20, {1, "a"});
    consumer_worker one(*this);
    one.loop.read("clicks", clicks, [&](const extras::consumer_record&) {
        ++one.handled;
        std::this_thread::sleep_for(10ms);
    });
    one.start();
    REQUIRE(one.reaches([&] { return one.handled != 0; }));
    CHECK(one.handled == 1);
}

} // namespace consumer_operations_test
