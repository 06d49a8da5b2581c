// SPDX-License-Identifier: Apache-2.0
#include "../../stream/support/journal_keeper.hpp"
#include "consumer_job.hpp"

#include <extras/zlib/logs.hpp>
#include <stream/checkpoint_store.hpp>

#include <fstream>

namespace consumer_test {

using doctest::Contains;

TEST_CASE_FIXTURE(consumer_job,
                  "inputs merge by time, timers fire in between, and the end fires the rest") {
    clicks.all[0].records = {{10, "a"},
                             {30, "b"},
                             {20, "late"},
                             {stream::end_of_time.time_since_epoch().count(), "future"},
                             {50, "bad"}};
    profiles.all[0].records = {{10, "p"}, {40, "q"}};
    clicks.is_complete = profiles.is_complete = true;
    consumer_worker one(*this);
    one.loop.read("profiles", profiles, one.counter());
    one.loop.read(
        "clicks", clicks, [&, count = one.counter()](const extras::consumer_record& click) {
            if (click.bytes == "bad") click.text("missing");
            if (click.is_late) one.loop.reject(click, "too old");
            count(click);
            one.timers.set(click.group, click.event_time + (click.bytes == "b" ? 1h : 20ms),
                           click.bytes);
        });
    one.loop.on_timer(one.timers, [&](auto group, timestamp, const std::string& key) {
        one.output.emit(group, "timer " + key);
    });
    one.start();
    one.run_to_end();
    CHECK(rows() == lines{"p1", "a1", "timer a", "b1", "late1!", "timer late", "q1", "timer b"});
    CHECK(letters() == lines{"late 2", "future 3", "bad 4"});
}

TEST_CASE_FIXTURE(
    consumer_job,
    "an input holds up its group until it has caught up, and timers until it is idle") {
    clicks.all[0].records = {{10, "a"}};
    profiles.is_confirmed = false;
    timing.idle = 50ms;
    timing.idle_follows_clock = true;
    consumer_worker one(*this);
    one.loop.read("profiles", profiles, one.counter());
    one.loop.read("clicks", clicks, [&](const extras::consumer_record& click) {
        one.output.emit(0, "click");
        one.timers.set(0, click.event_time, "");
    });
    one.loop.on_timer(one.timers,
                      [&](auto, timestamp, const std::string&) { one.output.emit(0, "timer"); });
    one.start();
    one.run_epochs(20);
    CHECK(rows().empty());
    CHECK(one.loop.watermark(0) <= stream::start_of_time);
    profiles.is_confirmed = true;
    CHECK(one.delivers({"click", "timer"}));
}

TEST_CASE_FIXTURE(consumer_job,
                  "an exception of a handler discards the epoch, and further steps replay it") {
    clicks.all[0].records = {{1, "a"}, {2, "a"}};
    consumer_worker one(*this);
    one.loop.read("clicks", clicks,
                  [&, count = one.counter()](const extras::consumer_record& click) {
                      count(click);
                      if (one.handled == 2) throw std::runtime_error("a passing fault");
                  });
    one.start();
    CHECK_THROWS_WITH(one.reaches([] { return false; }), "a passing fault");
    CHECK(one.delivers({"a1", "a2"}));
}

TEST_CASE_FIXTURE(consumer_job,
                  "a slow sink holds back the sources and the group's offsets, but not the loop") {
    clicks.all[0].records.assign(1000, {1, "a"});
    delivery.max_undelivered_bytes = 500;
    sink.refuses_commits = true;
    offsets_of_group group;
    consumer_worker one(*this);
    one.count_clicks({.group = &group});
    one.run_epochs(10);
    CHECK(one.handled < 200);
    CHECK(group.offsets[0] == 0);
    CHECK(logs("sink_failed", "the sink is away"));
    sink.refuses_commits = false;
    CHECK(one.reaches([&] { return group.offsets[0] == 1000; }));
    CHECK(rows().size() == 1000);
}

TEST_CASE_FIXTURE(consumer_job,
                  "the end is repeated without a rescale, although the outbox is full") {
    clicks.all[0].records = {{1, "a"}};
    clicks.is_complete = sink.refuses_commits = true;
    {
        consumer_worker killed(*this);
        killed.count_clicks();
        REQUIRE(killed.reaches([&] {
            extras::sqlite database(file);
            return killed.handled == 1 &&
                   stream::detail::checkpointing::stored_job(database, options.job).read().kind ==
                       stream::epoch_kind::end;
        }));
    }
    delivery.max_undelivered_bytes = 1;
    consumer_worker next(*this);
    next.count_clicks();
    REQUIRE(next.reaches([&] {
        const auto epochs = next.loop.checkpoints().status().epochs;
        return !epochs.empty() && epochs.front().generation > 1;
    }));
    sink.refuses_commits = false;
    next.run_to_end();
    CHECK(rows() == lines{"a1"});
    CHECK(next.loop.checkpoints().status().cause != "a planned rescale");
}

TEST_CASE_FIXTURE(consumer_job, "a restore that is given up acquires no further slot") {
    struct slow_sink : memory_sink {
        std::atomic<int>& acquired;
        stream::sink_key acquire(stream::sink_slot slot) { return ++acquired, read_key(slot); }
    };
    struct no_checkpointer {
        void confirm_restore(std::uint64_t) const {}
        void confirm_commit(std::uint64_t, std::uint64_t) const {}
        void fail(std::uint64_t, const std::string&) const {}
    } checkpoints;
    std::atomic<int> acquired = 0;
    extras::host machine = host();
    stream::keyed_state state;
    extras::threaded_outbox<std::string> output(
        machine, state, [&] { return slow_sink{{sink}, acquired}; },
        [](lines&, const std::string&) {}, {.connections = 1});
    keyed_support::journal_keeper journals;
    const auto restore = [&] {
        const keyed_support::restore_event event = journals.next_generation();
        journals.restore(state, event);
        output.restore(event);
        output.advance(checkpoints);
    };
    {
        const std::lock_guard blocks_the_sink(sink.guard);
        restore();
        REQUIRE(eventually([&] { return acquired == 1; }));
        restore();
    }
    REQUIRE(eventually([&] { return output.advance(checkpoints), output.is_restored(); }));
    CHECK(acquired == 3);
}

TEST_CASE_FIXTURE(consumer_job, "only a new job starts at the group's offsets") {
    clicks.all[0].records = {{1, "a"}, {2, "b"}, {3, "c"}};
    offsets_of_group group;
    for (const lines& expected : {lines{"b1", "c1"}, lines{"b1", "c1", "c2"}}) {
        group.offsets[0] = 1;
        consumer_worker one(*this);
        one.count_clicks({.group = &group, .starts_at = extras::topic_start::group});
        CHECK(one.delivers(expected));
        one.stop();
        CHECK(group.offsets[0] == clicks.all[0].records.size());
        clicks.all[0].records.emplace_back(4, "c");
    }
}

TEST_CASE_FIXTURE(consumer_job, "a step ends soon although handlers are slow") {
    clicks.all[0].records.assign(300, {1, "a"});
    consumer_worker one(*this);
    one.loop.read("clicks", clicks, [&](const extras::consumer_record&) {
        ++one.handled;
        std::this_thread::sleep_for(5ms);
    });
    one.start();
    REQUIRE(one.reaches([&] { return one.handled != 0; }));
    CHECK(one.handled <= 8);
}

TEST_CASE_FIXTURE(consumer_job, "a new partition is read, with a warning") {
    consumer_worker one(*this);
    one.count_clicks();
    one.run_epochs(1);
    clicks.all.push_back({{{1, "a"}}});
    CHECK(one.delivers({"a1"}));
    CHECK(logs("partitions_added", "keys have moved"));
}

TEST_CASE_FIXTURE(consumer_job,
                  "removed or changed records stop an input, and accept_loss passes the removed") {
    clicks.all[0] = {{{1, "unread"}, {2, "a"}, {3, "b"}}, 1};
    {
        consumer_worker first(*this);
        first.count_clicks();
        CHECK(first.delivers({"a1", "b1"}));
        first.stop();
    }
    clicks.all[0].records.insert(clicks.all[0].records.end(), {{4, "c"}, {5, "d"}});
    const auto stops_with = [&](const char* why) {
        consumer_worker next(*this);
        next.count_clicks();
        REQUIRE(next.reaches([&] { return !next.loop.problems().empty(); }));
        CHECK(Contains(why).checkWith(next.loop.problems().front().c_str()));
        next.stop();
        CHECK(rows().size() == 2);
    };
    clicks.all[0].records[2].second = "other";
    stops_with("no longer has the record of offset 2");
    clicks.all[0].first = 4;
    stops_with("accept_loss");

    timing.accept_loss = true;
    consumer_worker last(*this);
    last.count_clicks();
    CHECK(last.delivers({"a1", "b1", "d1"}));
    CHECK(letters() == lines{"lost 3"});
}

TEST_CASE_FIXTURE(consumer_job,
                  "an input that has recovered releases its group without a new record") {
    clicks.all[0].records = {{1, "a"}};
    profiles.is_failing = true;
    consumer_worker one(*this);
    one.loop.read("profiles", profiles, one.counter());
    one.count_clicks();
    REQUIRE(one.reaches([&] { return !one.loop.problems().empty(); }));
    one.run_epochs(3);
    CHECK(rows().empty());
    profiles.is_failing = false;
    CHECK(one.delivers({"a1"}));
}

TEST_CASE_FIXTURE(consumer_job, "a topic without partitions is refused at the start") {
    profiles.all.clear();
    consumer_worker one(*this);
    one.loop.read("profiles", profiles, one.counter());
    CHECK_THROWS_WITH(one.count_clicks(), Contains("profiles has no partition"));
}

TEST_CASE_FIXTURE(consumer_job,
                  "logs continue at their bookmarks, and one log does not make another late") {
    std::ofstream(folder.path() / "one.log") << "10\n30\n";
    std::ofstream(folder.path() / "two.log") << "20\n40\n";
    const auto time_of = [](const stream::message& line) {
        return timestamp(std::stoi(std::string(line.bytes)) * 1ms);
    };
    for (const std::size_t count : {4U, 5U}) {
        extras::logs files({(folder.path() / "*.log").string()});
        consumer_worker one(*this);
        one.loop.read("files", files, one.counter(), {.time_of = time_of});
        one.start();
        REQUIRE(one.reaches(
            [&] { return rows().size() >= count && one.loop.watermark(0) >= timestamp(30ms); }));
        one.stop();
        std::ofstream(folder.path() / "one.log", std::ios::app) << "50\n";
    }
    CHECK(std::ranges::is_permutation(rows(), lines{"101", "201", "301", "401", "501"}));
}

TEST_CASE_FIXTURE(consumer_job, "a client of one's own is sought, paused and resumed") {
    std::optional<std::uint64_t> next;
    bool is_paused = false;
    const auto seek = [&](const extras::partition_offsets& offsets) {
        next = offsets.empty() ? std::nullopt : std::optional(offsets.at(0).value_or(0));
    };
    extras::pushed_source source(1, {.seek = seek,
                                     .position = [&](auto) { return next; },
                                     .pause = [&](auto, bool pauses) { is_paused = pauses; }});
    const std::string large(300'000, 'x');
    {
        consumer_worker one(*this);
        one.loop.read("own", source, [&](const extras::consumer_record& record) {
            one.output.emit(0, std::string(record.key) + std::string(record.text("header")));
        });
        one.start();
        REQUIRE(one.reaches([&] { return next.has_value(); }));
        while (!is_paused) {
            const std::string key = std::to_string(*next);
            const stream::header header{"header", key};
            source.push(0,
                        {.offset = (*next)++, .bytes = large, .key = key, .headers = {&header, 1}});
        }
        source.push(7, {});
        CHECK_THROWS_WITH(one.output.emit(0, "outside"), Contains("only the handlers"));
        CHECK(one.reaches([&] { return has_logged("source_warning"); }));
        CHECK(one.delivers({"00", "11", "22", "33"}));
        CHECK_FALSE(is_paused);
        *next += 2; // records that the program does not push
        one.stop();
        CHECK_FALSE(next);
    }
    consumer_worker other(*this);
    other.loop.read("own", source, other.counter());
    other.start();
    CHECK(other.reaches([&] { return next == 6U; }));
}

} // namespace consumer_test
