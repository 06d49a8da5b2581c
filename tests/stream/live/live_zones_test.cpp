// SPDX-License-Identifier: Apache-2.0
#include "live_jobs.hpp"
#include "live_world.hpp"

#include <doctest/doctest.h>

#include <extras/describe.hpp>
#include <stream/detail/worker/wait_list.hpp>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <stdexcept>
#include <string>
#include <tuple>
#include <vector>

namespace live_zones_test {

namespace {

using namespace live_world;
using kind = stream::worker_event_kind;
using stream::parse_time;
using stream::time_zone;

const time_zone summer_for_ever = time_zone(1h).add(parse_time("2023-03-26 01:00"), 2h);
const time_zone berlin = time_zone(summer_for_ever).add(parse_time("2023-10-29 01:00"), 1h);
const time_zone named_berlin = time_zone(berlin)
                                   .abbreviate("MEZ")
                                   .abbreviate("MESZ", parse_time("2023-03-26 01:00"))
                                   .abbreviate("MEZ", parse_time("2023-10-29 01:00"));
const time_zone amended = time_zone(berlin).add(parse_time("2030-03-31 01:00"), 2h);

using window = std::tuple<timestamp, std::int64_t, std::uint64_t>; ///< start, minutes, hits
using windows = std::vector<window>;
window from(const char* start, std::chrono::minutes length, std::uint64_t hits) {
    return {parse_time(start), length.count(), hits};
}

aggregate counting(const stream::window_options& options, const stream::time_options& how = {}) {
    return {options, [how](const stream::message& r, auto& out) {
                out.add(0, r.parse_time(r.bytes, how), {1, 1, 1, 1});
            }};
}

/// Two workers and two partitions, whose records are times.
struct run : cluster<aggregate> {
    explicit run(const aggregate& what, stream::job_rules rules = stream::job_rules::v0_4)
        : cluster(1, 2, 2, {.skip_bad = true, .emit_every = 500ms, .rules = rules}, what) {
        options.checkpoint_every = 1h;
        options.interval = 200ms;
        start();
    }

    void send(std::initializer_list<const char*> times, std::uint32_t p = 0) {
        for (const char* each : times) {
            all.input[p].append({});
            all.input[p].records.back().bytes = each;
        }
        run_for(6s);
    }
    void restart(const aggregate& what, std::uint32_t version) {
        kill();
        job = what;
        options.job_version = version;
        start();
        run_for(8s);
    }
    void upgrade(const aggregate& what) {
        for (const std::size_t i : {0U, 1U}) worker(i).drain();
        run_for(3s);
        restart(what, 1);
    }
    windows finish() {
        for (partition& each : all.input) each.has_ended = true;
        const auto& known = view(0);
        CHECK(run_until([&] { return known.live_status().emitted == stream::end_of_time; }, 20s));
        windows found;
        for (const commit& step : all.sink.log)
            for (const output& each : step.outputs)
                found.emplace_back(each.start, (each.end - each.start) / 1min,
                                   each.rows.at(0).hits);
        return found;
    }
    bool says(kind what, const char* words) const {
        return std::ranges::any_of(events(what), [&](const event& each) {
            return each.text.find(words) != std::string::npos;
        });
    }
};

} // namespace

TEST_CASE("local times are counted in local days, of 23 and 25 hours too") {
    run days(counting({.size = 24h, .zone = &berlin}));
    days.send({"2023-03-25 23:59", "2023-03-26 00:00", "2023-03-26 23:59", "2023-03-27 00:00"});
    days.send({"2023-10-29 00:00", "2023-10-29T22:59Z", "2023-10-29T23:00Z"}, 1);
    CHECK(days.finish() ==
          windows{from("2023-03-24 23:00", 24h, 1), from("2023-03-25 23:00", 23h, 2),
                  from("2023-03-26 22:00", 24h, 1), from("2023-10-28 22:00", 25h, 2),
                  from("2023-10-29 23:00", 24h, 1)});
}

TEST_CASE("sliding windows of local days keep their panes through a restart") {
    run days(counting({.size = 48h, .slide = 24h, .shards = 2, .zone = &berlin}));
    days.all.input[1].has_ended = true;
    days.send({"2023-10-28 12:00", "2023-10-29 12:00", "2023-10-30 00:00", "2023-10-30 00:01"});
    days.restart(days.job, 0);
    CHECK(days.finish() ==
          windows{from("2023-10-26 22:00", 48h, 1), from("2023-10-27 22:00", 49h, 2),
                  from("2023-10-28 22:00", 49h, 3), from("2023-10-29 23:00", 48h, 2)});
}

TEST_CASE("a log's two passes through the repeated hour are two windows, also in a replay") {
    run hours(counting({.size = 1h, .input_zone = &berlin}));
    hours.send({"2023-10-29 02:10", "2023-10-29 02:58", "2023-10-29 02:59", "2023-10-29 02:57",
                "2023-10-29 02:00"});
    hours.restart(hours.job, 0);
    hours.send({"2023-10-29 02:01", "2023-10-29 02:30", "2023-10-29 02:40", "2023-10-29 02:59"});
    CHECK(hours.finish() ==
          windows{from("2023-10-29 00:00", 1h, 4), from("2023-10-29 01:00", 1h, 5)});
    CHECK(hours.says(kind::source_warning, "occurs twice"));
}

TEST_CASE("times without a year keep theirs in a replay a year later") {
    run syslog(counting({.size = 1h, .zone = &berlin}, {.pattern = "%b %e %T"}));
    syslog.send({"Dec 31 23:59:59", "Jan  1 00:00:00"});
    for (machine& each : syslog.all.machines) each.skew = 400 * 24h;
    syslog.restart(syslog.job, 0);
    CHECK(syslog.finish() ==
          windows{from("2023-12-31 22:00", 1h, 1), from("2023-12-31 23:00", 1h, 1)});
    CHECK(syslog.events(kind::stopped).empty());
}

TEST_CASE("a number that may be a date is a dead letter, and a warning in a job of 0.3") {
    run current(counting({.size = 24h}));
    current.send({"260403140509"});
    CHECK(current.finish().empty());
    CHECK(current.says(kind::dead_letters, "%y%m%d"));
    run old(counting({.size = 24h}), stream::job_rules::v0_3);
    old.send({"260403140509"});
    old.send({"260403140510"});
    CHECK(old.finish() == windows{from("1978-04-02", 24h, 2)});
    CHECK(old.events(kind::source_warning).size() == 1);
}

TEST_CASE("of two workers with different zone rules only one writes, and the other says why") {
    for (stream::window_options options :
         {stream::window_options{.size = 24h, .shards = 2, .zone = &berlin},
          {.size = 1h, .input_zone = &berlin},
          {.zone = &berlin}}) {
        run mixed(counting(options));
        mixed.kill(1);
        (options.zone != nullptr ? options.zone : options.input_zone) = &summer_for_ever;
        mixed.job = counting(options);
        mixed.start(1);
        for (const std::uint32_t p : {0U, 1U}) mixed.own(p, {p});
        for (const std::uint32_t p : {0U, 1U}) mixed.send({"2023-11-01 12:00"}, p);
        const auto& log = mixed.all.sink.log;
        REQUIRE(!log.empty());
        CHECK(std::ranges::count(log, log[0].writer, &commit::writer) == std::ssize(log));
        CHECK(mixed.says(kind::state_lost, "time zone rules"));
    }
}

TEST_CASE("a zone's abbreviations settle the repeated hour, and a job of 0.4 keeps refusing them") {
    for (const auto rules : {stream::job_rules::v0_4, stream::job_rules::v0_5}) {
        const bool is_old = rules == stream::job_rules::v0_4;
        run hours(counting({.size = 1h, .input_zone = is_old ? &berlin : &named_berlin}), rules);
        hours.send({"2023-10-29 02:10 MEZ", "2023-10-29 02:20 MESZ", "2023-10-29 02:30 CET"});
        hours.options.rules = stream::job_rules::v0_5;
        hours.restart(counting({.size = 1h, .input_zone = &named_berlin}), 0);
        hours.send({"2023-10-29 02:40 MEZ"});
        CHECK(hours.finish() ==
              (is_old ? windows{from("2023-10-29 01:00", 1h, 1)}
                      : windows{from("2023-10-29 00:00", 1h, 1), from("2023-10-29 01:00", 1h, 3)}));
        CHECK(hours.events(kind::stopped).empty());
        CHECK(hours.events(kind::state_lost).empty());
        CHECK(!hours.says(kind::source_warning, "occurs twice"));
    }
}

TEST_CASE("workers must agree on a zone's abbreviations if the job's rules read them") {
    using enum stream::job_rules;
    for (const auto rules : {v0_3, v0_4, v0_5})
        for (const auto size : {0h, 24h}) {
            run mixed(counting({.size = size, .shards = 2, .zone = &berlin}), rules);
            mixed.kill(1);
            mixed.job = counting({.size = size, .shards = 2, .zone = &named_berlin});
            mixed.start(1);
            for (const std::uint32_t p : {0U, 1U}) mixed.own(p, {p});
            for (const std::uint32_t p : {0U, 1U}) mixed.send({"2023-11-01 12:00"}, p);
            const auto& log = mixed.all.sink.log;
            REQUIRE(!log.empty());
            const auto by_first = std::ranges::count(log, log[0].writer, &commit::writer);
            CHECK((by_first == std::ssize(log)) == (rules == v0_5));
            CHECK(mixed.says(kind::state_lost, "time zone rules") == (rules == v0_5));
        }
}

TEST_CASE("a job with a zone keeps the rules of its first key, which is that of shard 0") {
    using enum stream::job_rules;
    for (const auto rules : {v0_4, v0_5}) {
        run days(counting({.size = 24h, .zone = &named_berlin}), rules);
        for (const std::uint32_t p : {0U, 1U}) days.own(p, {});
        days.run_for(6s);
        REQUIRE(days.all.sink.log.size() == 1);
        days.options.rules = rules == v0_4 ? v0_5 : v0_4;
        days.restart(days.job, 0);
        for (const std::uint32_t p : {0U, 1U}) days.own(p, {p});
        days.send({"2023-11-01 12:00 MEZ", "2023-11-01 12:00"});
        CHECK(days.finish() == windows{from("2023-10-31 23:00", 24h, rules == v0_4 ? 1 : 2)});
    }
}

TEST_CASE("an unknown directive stops a job in spite of skip_bad, and a correction loses nothing") {
    const auto by = [](std::string_view pattern) {
        return counting({.size = 24h}, {.pattern = pattern});
    };
    run current(by("%F %Q"), stream::job_rules::v0_5);
    current.send({"2023-07-01 10", "no time", "2023-07-01 11"});
    CHECK(current.says(kind::stopped, "unknown directive \"%Q\""));
    CHECK(current.events(kind::dead_letters).empty());
    current.upgrade(by("%F %H"));
    CHECK(current.finish() == windows{from("2023-07-01", 24h, 2)});
    CHECK(current.says(kind::dead_letters, "does not match"));

    run old(by("%F %Q"));
    old.send({"2023-07-01 10"});
    CHECK(old.finish().empty());
    CHECK(old.says(kind::dead_letters, "unknown directive"));
}

TEST_CASE("a useless pattern that comes with a record makes only that record bad") {
    const auto by_own_pattern = [](const stream::message& r, auto& out) {
        const std::size_t bar = r.bytes.find('|');
        const std::string pattern(r.bytes.substr(bar + 1));
        out.add(0, r.parse_time(r.bytes.substr(0, bar), {.pattern = pattern}), {1, 1, 1, 1});
    };
    run days({{.size = 24h}, by_own_pattern}, stream::job_rules::v0_6);
    days.send({"12:00|%R", "2023-07-01 10|%F %H", "12:00|%R", "01.07.2023|%d.%m.%Y"});
    days.restart(days.job, 0);
    CHECK(days.finish() == windows{from("2023-07-01", 24h, 2)});
    CHECK(days.events(kind::stopped).empty());
}

// NOLINTBEGIN(performance-unnecessary-value-param)
TEST_CASE("a function that takes `out` by value stops its job only if it writes to it") {
    const auto validate = [](const stream::message& r, auto out) {
        if (r.parse_time(r.bytes) > out.clock()) throw std::runtime_error("too new");
    };
    run checks({{.size = 24h}, validate});
    checks.send({"2023-07-01 10:00", "no time"});
    CHECK(checks.finish().empty());
    CHECK(checks.says(kind::dead_letters, "no time"));
    CHECK(!checks.says(kind::dead_letters, "too new"));

    const auto add = [](const stream::message&, auto out) {
        out.add(0, timestamp(), {1, 1, 1, 1});
    };
    const auto observe = [](const stream::message&, auto out) { out.observe(timestamp()); };
    const auto with_result = [](const stream::message&, auto out) {
        out.observe(timestamp());
        return true;
    };
    for (const aggregate& job : {aggregate({.size = 24h}, add), aggregate({.size = 24h}, observe),
                                 aggregate({.size = 24h}, with_result)}) {
        run loses(job);
        loses.send({"any"});
        CHECK(loses.says(kind::stopped, "auto& out"));
    }
    const auto emit = stream::transform<int>([](const auto&, auto out) { out.emit_row(1); });
    stream::detail::event_clock clock{};
    CHECK_THROWS_AS(decltype(emit)::state(emit, {}).process(emit, {}, clock),
                    std::invalid_argument);
}
// NOLINTEND(performance-unnecessary-value-param)

TEST_CASE("a job of 0.4 goes on although it has the digest of a misread zone") {
    static const time_zone misread = time_zone(2h)
                                         .add(parse_time("2000-10-29 01:00"), 1h)
                                         .add(parse_time("2023-03-26 01:00"), 2h);
    time_zone corrected = summer_for_ever;
    stream::detail::zone_of_0_4::set(corrected, [] { return &amended; }); // still wrong today
    CHECK(stream::detail::zone_of_0_4::find(&corrected) == &corrected);
    stream::detail::zone_of_0_4::set(corrected, [] { return &misread; });
    for (const auto rules : {stream::job_rules::v0_3, stream::job_rules::v0_4}) {
        run days(counting({.size = 24h, .shards = 2, .zone = &misread}), rules);
        days.send({"2023-07-01 10:00", "2023-07-01 11:00"});
        days.options.rules = stream::worker_options{}.rules;
        days.restart(counting({.size = 24h, .shards = 2, .zone = &corrected}), 0);
        days.send({"2023-07-01 12:00"}, 1);
        if (rules == stream::job_rules::v0_3) days.upgrade(days.job);
        CHECK(days.finish() == windows{from("2023-06-30 22:00", 24h, 3)});
        CHECK(days.events(kind::stopped).empty());
        CHECK(days.events(kind::state_lost).empty());
    }
}

TEST_CASE("after a kill and new tzdata a job stops, and a higher version has all its state") {
    run days(counting({.size = 24h, .zone = &berlin}));
    days.send({"2023-07-01 10:00", "2023-07-01 11:00"});
    days.restart(counting({.size = 24h, .zone = &amended}), 0);
    days.send({"2023-07-01 12:00"});
    CHECK(days.says(kind::stopped, "raise job_version if these are new"));
    days.restart(days.job, 1);
    CHECK(days.finish() == windows{from("2023-06-30 22:00", 24h, 3)});
}

TEST_CASE("a replay that new zone rules change asks for the earlier ones") {
    run days(counting({.size = 24h, .zone = &berlin}));
    days.send({"2023-11-01 12:00"});
    days.restart(counting({.size = 24h, .zone = &summer_for_ever}), 0);
    CHECK(days.says(kind::stopped, "with the earlier ones"));
}

TEST_CASE("new zone rules that move the end of an open window lose no record") {
    for (const auto size : {24h, 72h})
        for (const time_zone* first : {&berlin, &summer_for_ever}) {
            run days(counting({.size = size, .slide = 24h, .zone = first}));
            days.send({"2023-11-10 10:00Z", "2023-11-10 11:00Z"});
            const time_zone* second = first == &berlin ? &summer_for_ever : &berlin;
            days.upgrade(counting({.size = size, .slide = 24h, .zone = second}));
            days.send({"2023-11-10 12:00Z"});
            std::string hits;
            for (const window& each : days.finish()) hits += std::to_string(std::get<2>(each));
            if (size == 24h)
                CHECK(hits == (first == &berlin ? "12" : "21"));
            else
                CHECK(hits == (first == &berlin ? "133" : "333"));
        }
}

TEST_CASE("the message about a wait of the windows names no partition") {
    stream::detail::wait_list waits(1s);
    stream::detail::event_queue events;
    waits.note(stream::wait_reason::state_lost, {}, stream::detail::wait_list::at_once, "why");
    waits.report(events, {});
    CHECK(joinery::extras::describe(events.poll().value()) == "this worker cannot continue: why");
}

TEST_CASE("a job with a fold names its zone in a member") {
    struct zoned : tally {
        const time_zone* zone = &berlin;
    };
    CHECK(stream::detail::folded_job<zoned>{}.windows().zone == &berlin);
    struct without_const : tally {
        time_zone* zone = nullptr;
    };
    time_zone own(1h);
    CHECK(stream::detail::folded_job<without_const>{{{}, &own}}.windows().zone == &own);
    CHECK(!stream::detail::folded_job<tally>{}.windows().has_zone());
}

} // namespace live_zones_test
