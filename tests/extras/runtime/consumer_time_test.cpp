// SPDX-License-Identifier: Apache-2.0
// Periods, quiet partitions, outages and clocks that have stopped.
#include "windowed_job.hpp"

#include <random>

namespace driver_test {
namespace {

using std::chrono::seconds;

/// Emits "PERIOD@TIME" in each of these periods, or nothing if it is silent.
struct periodic_job : windowed_job<> {
    bool is_silent = false;
    int calls = 0;

    explicit periodic_job(const std::vector<seconds>& periods, extras::test_checkpoint from = {})
        : windowed_job({.partitions = 1, .from = std::move(from)}) {
        for (const seconds period : periods)
            loop.every(period, [this, period](std::uint32_t group) {
                ++calls;
                if (is_silent) return;
                test.output().emit(group,
                                   std::to_string(period.count()) + '@' + text_of(loop.now()));
            });
    }
};

TEST_CASE("a period's call that was not committed comes again, and a committed one does not") {
    periodic_job job({3600s});
    job.test.set_clock(noon - 1s);
    CHECK(job.commit().empty());
    job.test.advance_clock(1s);
    job.test.crash();
    CHECK(job.commit() == lines{"3600@0"});
    job.test.crash();
    job.test.advance_clock(30min);
    CHECK(job.commit().empty());
}

TEST_CASE("a committed call that has only changed the total does not come again") {
    windowed_job job({.partitions = 1});
    job.loop.every(10s, [&](auto group) { job.loop.total(group).clicks.increment({}, 100); });
    job.test.set_clock(noon - 1s);
    job.commit();
    job.click(0, 0s);
    job.test.advance_clock(1s);
    job.commit();
    job.test.crash();
    job.commit();
    CHECK(job.total() == 101);
}

TEST_CASE("after an outage each period gets one call, and one that is new gets none") {
    periodic_job first({10s, 3600s});
    first.test.set_clock(noon);
    first.commit();

    periodic_job second({20s, 3600s, 10s}, first.test.checkpoint());
    second.test.set_clock(noon + 95s);
    CHECK(second.commit() == lines{"10@95"});
}

TEST_CASE("periodic calls without an effect seldom write, and a long period is not repeated") {
    periodic_job job({1s, 3600s});
    job.is_silent = true;
    job.test.set_clock(noon - 1s);
    job.run_for(5s, 1s, [](seconds) {});
    const auto& core = stream::detail::keyed::access::core_of(job.test.state());
    const std::uint64_t writes = core.writes;
    job.run_for(50s, 1s, [](seconds) {});
    CHECK(core.writes == writes);

    job.is_silent = false;
    job.test.crash();
    CHECK(job.commit() == lines{"1@54"});
}

TEST_CASE("an input whose clock is stuck, or far behind, is named") {
    for (const int speed : {0, 1}) {
        windowed_job job({.timing = {.delay = 5s, .idle = 10s}});
        job.test.set_clock(noon);
        job.run_for(3min, 2s, [&](seconds now) {
            job.click(0, now);
            job.clicks.push(1, {.timestamp = timestamp(speed * now)});
        });
        CHECK(logged(job.test, "windows_waiting")
                  .starts_with("the job's windows wait for the input clicks/1, whose records are "
                               "behind those of others"));
        CHECK(job.test.dead_letters().empty());
    }
}

TEST_CASE("an input with a backlog is not named") {
    windowed_job job;
    job.test.set_clock(noon);
    job.click(0, 0s);
    for (int i = 0; i < 40; ++i) job.click(1, -1h + seconds(i));
    // Each record of the backlog takes five seconds.
    job.after_click = [&] { job.test.set_clock(job.test.now() + 5s); };
    job.commit();
    CHECK(job.test.now() > noon + 3min);
    CHECK(logged(job.test, "windows_waiting").find("are behind") == std::string::npos);
}

TEST_CASE("an input that has only dead letters becomes idle, and without that option is named") {
    for (const seconds idle : {0s, 10s}) {
        windowed_job job({.timing = {.idle = idle}});
        job.test.set_clock(noon);
        job.run_for(3min, 2s, [&](seconds now) {
            job.click(0, now);
            job.click(1, now + 24h);
        });
        CHECK(job.test.rows().size() == (idle == 0s ? 0 : 2));
        const std::string warning = logged(job.test, "windows_waiting");
        CHECK((idle == 0s ? warning.find("except dead letters") != std::string::npos
                          : warning.empty()));
    }
}

TEST_CASE("an input with only tombstones becomes idle, and without that option is named") {
    for (const seconds idle : {0s, 10s}) {
        windowed_job job({.partitions = 1, .timing = {.idle = idle}});
        auto& purged = job.test.topic(1);
        const auto ignore = [](const consumer_record&) {};
        const auto time_of = [](const stream::message&) { return noon; };
        job.loop.read("purged", purged, ignore, {.time_of = time_of, .on_tombstone = ignore});
        job.test.set_clock(noon);
        job.run_for(3min, 2s, [&](seconds now) {
            job.click(0, now);
            purged.push(0, {.timestamp = noon + now, .has_null_value = true});
        });
        CHECK(job.test.rows().size() == (idle == 0s ? 0 : 2));
        const std::string warning = logged(job.test, "windows_waiting");
        CHECK((idle == 0s ? warning.find("except tombstones") != std::string::npos
                          : warning.empty()));
    }
}

TEST_CASE("an empty or sparse partition raises no alarm while idle moves it") {
    for (const bool follows : {false, true}) {
        for (const seconds gap : {100s, 1000s}) {
            windowed_job job(
                {.timing = {.delay = 5s, .idle = 70s, .idle_follows_clock = !follows}});
            job.test.set_clock(noon + 5s);
            job.run_for(10min, 5s, [&](seconds now) {
                job.click(0, now);
                if (now % gap == 0s) job.click(1, now);
            });
            CHECK(job.test.rows().size() >= 6);
            CHECK(logged(job.test, "windows_waiting") == "");
        }
    }
}

TEST_CASE("the wait of an idle input goes on in the next generation") {
    for (const bool follows : {false, true}) {
        windowed_job job({.timing = {.idle = 10min, .idle_follows_clock = !follows}});
        job.test.set_clock(noon);
        job.run_for(1h, 30s, [&](seconds now) {
            if (now % 9min == 0s) job.test.crash();
            job.click(0, now);
        });
        CHECK(job.test.rows().size() >= (follows ? 39 : 48));
    }
}

TEST_CASE("a restore does not make an input idle whose producer lags") {
    windowed_job job({.timing = {.idle = 1min}});
    job.test.set_clock(noon);
    job.run_for(10min, 20s, [&](seconds now) {
        job.test.crash();
        job.test.advance_clock(1s);
        job.click_everywhere(now - 1h);
    });
    CHECK(job.test.dead_letters().empty());
}

constexpr extras::consumer_options with_idle{.idle = 10s};

TEST_CASE("an outage of all inputs makes no record late, although one resumes before the others") {
    windowed_job job({.partitions = 3, .timing = with_idle}); // the last one is empty
    job.test.set_clock(noon);
    // The producer of partition 1 lags by two minutes, and stops a little earlier.
    job.run_for(100s, 1s, [&](seconds now) {
        job.click(0, now);
        if (now < 97s) job.click(1, now - 2min);
    });
    job.run_for(10min, 5s, [&](seconds now) {
        if (now == 300s) job.test.crash();
    });
    for (seconds time = 100s; time < 700s; ++time) job.click(0, time);
    job.run_for(8s, 1s, [](seconds) {});
    for (seconds time = 97s; time < 700s; ++time) job.click(1, time - 2min);
    job.run_for(30s, 1s, [](seconds) {});

    CHECK(job.test.dead_letters().empty());
    REQUIRE(job.test.rows().size() == 11);
    CHECK(job.test.rows().back() == "480:120/1");
}

TEST_CASE("a commit that takes longer than idle does not make an outage look like progress") {
    windowed_job job({.timing = with_idle});
    job.test.set_clock(noon);
    job.click_everywhere(-1s);
    for (const seconds time : {0s, 1s}) job.click(1, time);
    job.commit();
    for (const seconds time : {120s, 121s}) job.click(0, time);
    job.test.advance_clock(15s);
    job.run_for(1min, 15s, [](seconds) {});
    job.click(1, 2s);
    job.commit();
    CHECK(job.test.dead_letters().empty());
}

TEST_CASE("an empty partition follows a backlog that the first epoch has read") {
    windowed_job job({.timing = with_idle});
    job.test.set_clock(noon + 1h);
    for (seconds time = 0s; time < 5min; time += 10s) job.click(0, time);
    job.run_for(30s, 1s, [](seconds) {});
    CHECK(job.test.rows().size() == 4);
}

TEST_CASE("an empty partition raises no alarm if the others seldom have a record") {
    windowed_job job({.timing = with_idle});
    job.test.set_clock(noon);
    job.run_for(10min, 2s, [&](seconds now) {
        if (now % 2min == 0s) job.click(0, now);
    });
    CHECK(job.test.rows().size() == 4);
    CHECK(logged(job.test, "windows_waiting") == "");
}

TEST_CASE("windows wait without an alarm while all inputs are quiet, and come with new records") {
    windowed_job job({.timing = with_idle});
    job.test.set_clock(noon);
    // The traffic ends when only one partition has passed the end of the window.
    job.run_for(65s, 1s, [&](seconds now) { job.click(now < 59s && now % 2s == 0s ? 1 : 0, now); });
    job.run_for(10min, 5s, [](seconds) {});
    CHECK(job.test.rows().empty());
    job.run_for(30s, 1s, [&](seconds now) { job.click(0, now); });
    CHECK(job.test.rows().size() == 2);
    CHECK(logged(job.test, "windows_waiting") == "");
}

TEST_CASE("while all inputs are quiet, one that is not caught up is still named") {
    unreliable_topic behind{.records = {}, .is_confirmed = false};
    windowed_job job({.timing = with_idle});
    job.loop.read("behind", behind, [](const consumer_record&) {});
    job.test.set_clock(noon + 1min);
    for (const seconds time : {0s, 60s, 61s}) job.click(1, time);
    job.run_for(3min, 5s, [](seconds) {});
    CHECK(logged(job.test, "windows_waiting").find("behind/0") != std::string::npos);
}

TEST_CASE("an input whose clock stops is named, if an idle one has nothing else to follow") {
    windowed_job job({.timing = with_idle});
    job.test.set_clock(noon);
    job.run_for(59s, 1s, [&](seconds now) { job.click_everywhere(now); });
    job.run_for(3min, 1s, [&](seconds now) { job.click(0, std::min(now, 62s)); });
    CHECK(job.test.rows().empty());
    CHECK(logged(job.test, "windows_waiting") ==
          "the job's windows wait for the input clicks/0, whose records do not get past the time "
          "1767268862000 ms since 1970, so idle inputs have nothing to follow\n");
}

TEST_CASE("few records on many partitions raise no alarm, and no record is late") {
    for (const std::uint32_t mean_steps : {1U, 6U}) {
        CAPTURE(mean_steps);
        windowed_job job({.partitions = 12, .timing = {.delay = 5s, .idle = 10s}});
        std::mt19937 random(mean_steps);
        job.test.set_clock(noon);
        job.run_for(12min, 4s, [&](seconds now) {
            if (random() % mean_steps == 0) job.click(random() % 12, now - seconds(random() % 5));
        });
        CHECK(logged(job.test, "windows_waiting") == "");
        CHECK(job.test.dead_letters().empty());
        CHECK(job.test.rows().size() >= 6);
    }
}

TEST_CASE("producers that pause and then send what they have buffered lose nothing") {
    for (const std::uint32_t partitions : {1U, 2U}) {
        windowed_job job({.partitions = partitions, .timing = {.delay = 5s, .idle = 10s}});
        job.test.set_clock(noon);
        seconds sent = 0s;
        job.run_for(7min, 1s, [&](seconds now) {
            if (now > 1min && now < 6min) return;
            for (; sent < now; ++sent) job.click(std::uint32_t(sent.count()) % partitions, sent);
        });
        CHECK(job.test.dead_letters().empty());
        CHECK(job.test.rows().size() == 6);
    }
}

TEST_CASE("a sparse partition follows the other inputs, however far all are behind the clock") {
    windowed_job job({.timing = with_idle});
    job.test.set_clock(noon);
    job.run_for(10min, 3s, [&](seconds now) {
        job.click(0, now - 2min);
        if (now % 45s == 0s) job.click(1, now - 2min);
    });
    CHECK(job.test.dead_letters().empty());
    CHECK(job.test.rows().size() == 9);
}

TEST_CASE("without totals, an idle input follows the other inputs of its key group") {
    extras::consumer_driver<std::string> test(with_idle);
    auto& clicks = test.topic(1);
    test.loop().read("clicks", clicks, [](const consumer_record&) {});
    test.loop().read("returns", test.topic(1), [](const consumer_record&) {});
    test.set_clock(noon);
    clicks.push(0, {.timestamp = noon - 1h});
    test.commit();
    CHECK(test.loop().watermark(0) == stream::start_of_time);
    test.advance_clock(10min);
    CHECK(test.loop().watermark(0) == noon - 1h);

    CHECK_THROWS_AS(extras::consumer_driver<std::string>({.idle_follows_clock = true}),
                    std::invalid_argument);
}

TEST_CASE("the log names idle as the cause if a producer resumes too long after the others") {
    windowed_job job({.timing = with_idle});
    job.test.set_clock(noon);
    job.click_everywhere(0s);
    job.run_for(3min, 5s, [&](seconds now) { job.click(0, now); });
    job.click(1, 5s);
    job.commit();
    CHECK(logged(job.test, "dead_letter").contains("raise idle"));
}

TEST_CASE("a key group that has only one of two streams follows the clock") {
    extras::consumer_driver<std::string> test(with_idle);
    test.loop().read("clicks", test.topic(2), [](const consumer_record&) {});
    test.loop().read("returns", test.topic(1), [](const consumer_record&) {});
    test.set_clock(noon);
    test.advance_clock(1min);
    CHECK(test.loop().watermark(0) == stream::start_of_time);
    CHECK(test.loop().watermark(1) == noon + 50s);
}

TEST_CASE("with one stream and no totals, an idle input follows the clock") {
    extras::consumer_driver<std::string> test(with_idle);
    test.loop().read("clicks", test.topic(2), [](const consumer_record&) {});
    test.loop().read("profiles", test.topic(2), [](const consumer_record&) {}, {.is_table = true});
    test.set_clock(noon);
    test.advance_clock(1min);
    CHECK(test.loop().watermark(0) == noon + 50s);
}

/// Its search by time ends at the first offset, as Kafka's does at the marker of a transaction.
struct topic_with_markers : extras::test_topic {
    static std::uint64_t offset_at(std::uint32_t, timestamp) { return 0; }
    std::uint64_t stable_end(std::uint32_t p) {
        if (std::exchange(fails_once, false)) throw stream::source_failure("timed out");
        return end_offset(p).value();
    }
    std::optional<stream::message> poll_message(std::uint32_t p) {
        return polled_offset(p) < readable ? test_topic::poll_message(p) : std::nullopt;
    }
    bool caught_up(std::uint32_t p) const { return polled_offset(p) >= end_offset(p); }

    std::uint64_t readable = 2;
    bool fails_once = false;
};

TEST_CASE("a start at a time passes over earlier records that the search finds, across restores") {
    extras::consumer_driver<std::string> test;
    topic_with_markers clicks{test.topic(2)};
    SUBCASE("with a sound source") {}
    SUBCASE("although the search for the end fails once") { clicks.fails_once = true; }
    const auto emit = [&](const consumer_record& click) {
        test.output().emit(click.group, text_of(click.event_time));
    };
    test.loop().read("clicks", clicks, emit, {.starts_at = noon});
    for (const seconds time : {-4s, -3s, -2s, 0s, -1s}) clicks.push(0, {.timestamp = noon + time});
    clicks.push(1, {.timestamp = noon - 9s});
    test.commit();
    test.commit();
    CHECK(test.rows().empty());

    clicks.readable = 100;
    clicks.push(1, {.timestamp = noon - 8s}); // as after a start at the end
    test.crash();
    test.commit();
    CHECK(test.rows() == lines{"0", "-1", "-8"});
}

} // namespace
} // namespace driver_test
