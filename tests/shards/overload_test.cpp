// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// More calls than five members can serve. The CPU time of commands and queries is simulated.
#include "../cases.hpp"
#include "accounts.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

namespace overload_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using shards::outcome, shards::reason;

enum class calls : std::uint8_t { writes, reads, scatters };

constexpr std::size_t members = 5;
constexpr std::size_t spaces = 500;

std::string space(std::uint64_t number) { return "user" + std::to_string(number); }

/// Makes so many writes at once, and returns how many are done.
std::size_t burst(bank& all, std::size_t count, compute command) {
    std::size_t done = 0, ended = 0;
    for (std::size_t i = 0; i < count; ++i)
        all[0].write(space(i), command, {}, [&](const shards::write_result& result) {
            ++ended;
            done += result.outcome == outcome::done ? 1 : 0;
            CHECK(result.outcome != outcome::unknown);
        });
    REQUIRE(all.net.run_until([&] { return ended == count; }, 60s));
    return done;
}

/// Calls through random members, and how those ended that ended after the start of the count.
struct load {
    bank& all;
    calls kind;
    compute cost;
    duration deadline;
    duration promptly;
    time_point counts_from;
    gossip::random chance{1};
    std::int64_t done = 0, refused_at_once = 0, others = 0;

    void count(time_point began, bool is_done, outcome ended, reason why) {
        if (all.net.now() < counts_from) return;
        const bool is_prompt = ended == outcome::refused && all.net.now() - began < promptly &&
                               (why == reason::overloaded || why == reason::too_many_calls);
        if (is_done)
            ++done;
        else
            ++(is_prompt ? refused_at_once : others);
    }
    void call() {
        account_node& via = all[static_cast<std::size_t>(chance.below(members))];
        const std::string name = space(chance.below(spaces));
        const auto ended = [this, began = all.net.now()](const auto& result) {
            count(began, result.outcome == outcome::done && result.reason == reason::none,
                  result.outcome, result.reason);
        };
        if (kind == calls::writes) via.write(name, cost, {.deadline = deadline}, ended);
        if (kind == calls::reads) via.read(name, cost, {.deadline = deadline}, ended);
        if (kind == calls::scatters) via.scatter(cost, {.deadline = deadline}, ended);
    }
};

void check_overload(calls kind, std::size_t shards, std::int64_t percent, duration delay = 1ms) {
    CAPTURE(shards);
    CAPTURE(percent);
    bank all(members, {.shards = shards});
    all.net.set_faults({.delay_min = delay, .delay_max = delay});
    all.net.run_for(10s); // for the round trips to be measured
    REQUIRE(all.settle());
    REQUIRE(burst(all, spaces, {0}) == spaces);

    const bool is_sampled = joinery_test::divisor() > 1;
    const compute cost{(kind == calls::scatters ? 400U : 2000U) * (is_sampled ? 5 : 1)};
    const duration each = std::chrono::microseconds(cost.microseconds);
    duration between = each / members; // two calls, at the capacity
    if (kind == calls::scatters) {     // the member that is the first owner of most spaces decides
        std::array<std::int64_t, members> folded{};
        for (std::size_t i = 0; i < spaces; ++i) ++folded[all.owners(all[0].shard_of(space(i)))[0]];
        between = each * std::ranges::max(folded);
    }
    const duration deadline = kind == calls::scatters ? 2s : 1s;
    load offered{all, kind, cost, deadline, 250ms + 2 * delay, all.net.now() + 3 * deadline};
    while (all.net.now() < offered.counts_from + deadline) {
        // The queues then take a little longer than was expected.
        if (kind != calls::scatters && all.net.now() >= offered.counts_from - deadline / 2)
            offered.cost.microseconds = cost.microseconds * 115 / 100;
        offered.call();
        all.net.run_for(between * 100 / percent);
    }
    CHECK(offered.done >= deadline / between * 8 / 10);
    CHECK(offered.others <= offered.refused_at_once / 100);
    for (std::size_t i = 0; i < members; ++i) CHECK(all.net.engine(i).longest_tick < 250ms);
    all.net.run_for(deadline);
    CHECK(burst(all, 10, cost) == 10);
}

TEST_CASE("under overload four fifths of the capacity complete, and the rest is refused at once") {
    calls kind = calls::writes;
    SUBCASE("writes") {}
    SUBCASE("reads") { kind = calls::reads; }
    SUBCASE("scatters") { kind = calls::scatters; }
    check_overload(kind, 64, 150);
    if (joinery_test::divisor() > 1) return;
    check_overload(kind, 64, 1000);
    for (const std::int64_t percent : {150, 1000}) check_overload(kind, 4096, percent);
}

TEST_CASE("a queue leaves a write the time that its messages take") {
    check_overload(calls::writes, 64, 150, 150ms);
}

TEST_CASE("a long scatter does not get a short one of another query refused") {
    bank all(1, {.replicas = 1, .shards = 1});
    REQUIRE(all.settle());
    REQUIRE(burst(all, 100, {0}) == 100);
    all[0].scatter(compute{30'000}, {}, [](const auto&) {});
    all.net.run_for(600ms);
    CHECK(all.scatter(0, total{}).covered == 1);
}

TEST_CASE("a burst is served whole if it fits half its deadline, and in part if not") {
    bank all(3, {.shards = 64});
    REQUIRE(all.settle());
    CHECK(burst(all, 200, {20'000}) == 200);
    const std::size_t done = burst(all, 400, {50'000});
    CHECK(done >= 120);
    CHECK(done < 400);
}

TEST_CASE("a loop that ticks rarely is not mistaken for slow commands") {
    for (const duration period : {4ms, 10ms, 50ms}) {
        bank all(1, {.replicas = 1, .shards = 1});
        REQUIRE(all.settle());
        all.net.engine(0).overhead = period;
        const time_point began = all.net.now();
        CHECK(burst(all, 1000, {0}) == 1000);
        CHECK(all.net.now() - began <= 20 * period);
    }
}

} // namespace overload_test
