// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "consumer_simulation/lasting_faults.hpp"
#include "consumer_simulation/time_faults.hpp"
#include "consumer_simulation/warm_up_scenes.hpp"

#include <cases.hpp>

#include <doctest/doctest.h>

namespace consumer_schedules_test {

using namespace consumer_simulation;

/// A sample plays the first three. Those from "lost checkpoint" on need a job with aggregates.
constexpr std::size_t faults_without_aggregates = 12;
const std::array<std::pair<const char*, void (*)(schedule&)>, 19> lasting_faults{{
    {"poison record", poison_record},
    {"recreated topic", recreated_topic},
    {"quiet stream", quiet_stream},
    {"cut link", cut_link},
    {"worker without the store", worker_without_store},
    {"slow handlers", slow_handlers},
    {"lost records", lost_records},
    {"open transaction", open_transaction},
    {"broker away", broker_away},
    {"sink away", sink_away},
    {"unreadable objects", unreadable_objects},
    {"small disks", small_disks},
    {"lost checkpoint", lost_checkpoint},
    {"upstream outage", upstream_outage},
    {"stuck clock", stuck_clock},
    {"outlier", outlier},
    {"rescales beside an idle input", rescales_beside_idle_input},
    {"open transaction in the rates", open_rates},
    {"withdrawn field", withdrawn_field},
}};

void play(schedule& w, std::size_t lasting_fault) {
    w.play_passing_faults(20s);
    w.expect_progress(5s, w.output_bound());
    for (const char* event : {"input_stopped", "input_stalled", "sink_failed", "handler_failed"})
        expect(!w.shows(event, ""), "a sound job has a problem");
    expect(w.may_hold_up_windows() || !w.shows("windows_waiting", ""), "sound windows wait");
    expect(w.around.summary_bytes || !w.shows("totals_large", ""), "small totals are too large");
    const auto& [name, play_lasting] = lasting_faults.at(lasting_fault);
    w.log("lasting:", name);
    if (w.has_copies()) ++w.seen["lasting fault with copies"];
    play_lasting(w);
}

std::uint64_t from_environment(const char* name, std::uint64_t otherwise) {
    const char* given = std::getenv(name);
    return given != nullptr ? std::stoull(given) : otherwise;
}

/// Returns how often each thing has happened, or nothing if the schedules were only a sample.
std::optional<counters> play_all(unsigned full_count, bool has_aggregates) {
    const std::uint64_t first = from_environment("JOINERY_SEED", 0);
    const std::uint64_t usual = std::getenv("JOINERY_SEED") != nullptr
                                    ? 1
                                    : std::max(joinery_test::share_of(full_count), 3U);
    const std::uint64_t count = from_environment("JOINERY_SCHEDULES", usual);
    counters seen;
    for (std::uint64_t seed = first; seed < first + count; ++seed) {
        const aggregates when =
            seed % 3 == 1 ? aggregates::after_a_rollout : aggregates::from_the_start;
        // Each lasting fault comes with and without the options for copies, in turns.
        const std::size_t faults =
            has_aggregates ? lasting_faults.size() : faults_without_aggregates;
        const std::uint64_t turn = seed / faults + seed % faults;
        const bool draws_copies = from_environment("JOINERY_COPIES", turn % 2) != 0;
        schedule w(seed, has_aggregates ? when : aggregates::never, draws_copies);
        try {
            play(w, seed % faults);
        } catch (const std::exception& wrong) {
            FAIL_CHECK("JOINERY_SEED=" << seed << " " << std::string(wrong.what()) << ", at "
                                       << w.now().count() << " ms");
        }
        for (const auto& [what, times] : w.seen) seen[what] += times;
        if (draws_copies) ++seen["schedule with copies"];
        seen["row"] += w.sink.rows;
    }
    return count >= full_count ? std::optional(seen) : std::nullopt;
}

/// A few schedules may miss the rarer things by chance.
void check_copies(counters& seen) {
    if (from_environment("JOINERY_COPIES", 1) == 0) return;
    std::vector<std::string> expected{"schedule with copies",
                                      "warm-up completed",
                                      "copy on a member",
                                      "copy on a standby",
                                      "copy played slowly",
                                      "copy taken over",
                                      "copy dropped",
                                      "rollout that sets the options",
                                      "members with and without warm-up"};
    if (seen["schedule with copies"] >= 40)
        expected.insert(expected.end(),
                        {"warm-up timed out", "settled failover copies", "kill with copies",
                         "rollback with copies", "lasting fault with copies",
                         "follower misses an object", "rollout that removes the options"});
    std::string counts;
    for (const std::string& what : expected) {
        CHECK_MESSAGE(seen[what] > 0, what);
        counts += "\n  " + what + ": " + std::to_string(seen[what]);
    }
    MESSAGE(counts);
}

TEST_CASE("under random faults rows are exact, and come in time or /status says why not") {
    std::optional<counters> played = play_all(100, false);
    if (!played) return;
    counters& seen = *played;
    MESSAGE(seen["row"] << " rows, " << seen["timer"] << " of them from timers");
    check_copies(seen);
    for (const std::string what : {"kill",
                                   "rescale",
                                   "freeze",
                                   "store outage",
                                   "sink outage",
                                   "broker outage",
                                   "slow handlers",
                                   "upgrade",
                                   "downgrade",
                                   "canary",
                                   "row of the newer program",
                                   "busy producer",
                                   "growth of the added topic",
                                   "accepted loss",
                                   "dead letter",
                                   "malformed click",
                                   "logged handler_undone",
                                   "timer",
                                   "tombstone",
                                   "logged handler_failed",
                                   "logged input_stopped",
                                   "logged input_stalled",
                                   "logged partitions_added",
                                   "logged sink_failed",
                                   "logged starts_later"})
        CHECK_MESSAGE(seen[what] > 0, what);
}

TEST_CASE(
    "windows, totals, queries and timers by the clock are exact through faults and rollbacks") {
    std::optional<counters> played = play_all(38, true);
    if (!played) return;
    counters& seen = *played;
    MESSAGE(seen["window"] << " windows, " << seen["query"] << " answers, "
                           << seen["completed rollback"] << " rollbacks");
    check_copies(seen);
    for (const std::string what : {"kill",
                                   "rescale",
                                   "freeze",
                                   "store outage",
                                   "sink outage",
                                   "broker outage",
                                   "rates outage",
                                   "slow handlers",
                                   "upgrade",
                                   "downgrade",
                                   "canary",
                                   "call of a canary with a new field",
                                   "adoption",
                                   "malformed click",
                                   "worker stopped by the summary",
                                   "rollback of the watermark",
                                   "obsolete row",
                                   "damage found",
                                   "a day's backlog",
                                   "summary near its budget",
                                   "new partition with old records",
                                   "closed window in a new key group",
                                   "window's part from a group without a stream",
                                   "windows wait, and /status says why",
                                   "window",
                                   "running total",
                                   "query",
                                   "query for another worker",
                                   "query without an owner",
                                   "timer by the clock",
                                   "period",
                                   "accepted loss",
                                   "logged handler_failed"})
        CHECK_MESSAGE(seen[what] > 0, what);
}

TEST_CASE("one seed gives the same rows at the same times") {
    const auto trace_of = [](std::uint64_t seed) {
        schedule w(seed, aggregates::from_the_start, true);
        w.play_passing_faults(3s + 1s * joinery_test::share_of(20));
        return w.sink.trace;
    };
    const std::uint64_t first = trace_of(1);
    CHECK(first == trace_of(1));
    CHECK(first != trace_of(2));
}

TEST_CASE("warm-up: a join and a stop fetch only the last appends, and rows come meanwhile") {
    CHECK_NOTHROW(cold_join());
    CHECK_NOTHROW(warm_join_and_stop());
}

TEST_CASE("warm-up: nothing touches a failover copy, until a kill fetches only the last appends") {
    CHECK_NOTHROW(kill_with_failover_copies());
}

TEST_CASE("warm-up: a joiner that stays cold is admitted after the timeout") {
    CHECK_NOTHROW(joiner_that_never_gets_warm());
}

TEST_CASE("warm-up: a joiner is cold while it lags behind a topic that every worker reads") {
    CHECK_NOTHROW(joiner_behind_rates({.call_time = 20ms}));
    CHECK_NOTHROW(joiner_behind_rates({.fetch_limit = 10}));
    CHECK_NOTHROW(joiner_without_rates());
}

TEST_CASE("warm-up: a member gives half of its time to copies at most") {
    CHECK_NOTHROW(member_with_slow_copies());
}

} // namespace consumer_schedules_test
