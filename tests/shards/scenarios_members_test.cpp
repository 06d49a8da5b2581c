// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Scenarios 1 to 11: members that come, go and are cut off.
#include "workload.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <vector>

namespace scenarios_members_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using gossip::event_kind;
using shards::counters;
using shards::outcome;
using members = std::vector<std::size_t>;

namespace {

std::vector<std::uint32_t> shards_only_on(bank& all, const members& some) {
    std::vector<std::uint32_t> found;
    const auto is_one = [&](std::size_t owner) { return std::ranges::count(some, owner) != 0; };
    for (std::uint32_t shard = 0; shard < all.options.shards; ++shard)
        if (std::ranges::all_of(all.owners(shard), is_one)) found.push_back(shard);
    return found;
}
shards::lag lag_of(bank& all, std::size_t member, std::size_t by) {
    for (const shards::lag& each : all[by].lags())
        if (each.name == bank::name(member)) return each;
    return {};
}
/// Kills the coordinator of counter 0 while it has calls from all others.
std::size_t kill_a_coordinator(workload& all) {
    const std::size_t victim = all.owners(all[0].shard_of(all.counter(0)))[0];
    for (const duration until_next : {100ms, 2ms, 1ms}) {
        for (const std::size_t via : all.all_but({victim})) all.begin(via, all.counter(0));
        all.net.run_for(until_next);
    }
    all.net.stop(victim);
    return victim;
}
/// Returns the share of shards that a scatter misses.
double lose_half(std::size_t size, std::size_t replicas) {
    workload all(size, {.replicas = replicas, .shards = scaled(4096, 12)});
    all.counters = scaled(1000, 24);
    all.fill();
    REQUIRE(all.settle());
    members lost;
    for (std::size_t i = 1; i < size; i += 2) lost.push_back(i);
    for (const std::size_t each : lost) all.net.stop(each);
    const auto found = all.scatter(0, total{});
    CHECK(found.missing == shards_only_on(all, lost));
    if (found.missing.empty()) CHECK(sum_of(found) == all.counters);
    for (std::size_t i = 0; found.missing.empty() && i < all.counters; ++i)
        REQUIRE(count_of(all.read(i % 3 * 2, all.counter(i))) == 1);
    return 1 - found.covered;
}

} // namespace

TEST_CASE("no member is 20 % above the mean, and each zone has one copy") {
    for (const std::size_t size : is_long() ? members{5, 12, 30, 6} : members{5, 6}) {
        std::vector<std::string> zones;
        if (size == 6) zones = {"a", "a", "b", "b", "c", "c"};
        workload all(size, {.shards = scaled(4096, 200)}, zones);
        REQUIRE(all.net.run_until([&] { return all[0].status().members.size() == size; }, 60s));
        if (is_long()) all.fill();
        if (is_long()) CHECK(all.verdict() == "exact");
        const auto listed = all[0].status().members;
        const auto most = std::ranges::max(listed, {}, &shards::member_status::shards).shards;
        MESSAGE(size, " members: at most ", most, " shards, mean ", 3 * all.options.shards / size);
        CHECK(5 * most * size < 6 * 3 * all.options.shards);
        for (std::uint32_t shard = 0; !zones.empty() && shard < all.options.shards; ++shard) {
            std::set<std::string> used;
            for (const std::size_t owner : all.owners(shard)) used.insert(zones[owner]);
            REQUIRE(used.size() == 3);
        }
    }
}

TEST_CASE("with 30 % loss, duplicates and reordering the counters are exact") {
    workload all;
    all.fill();
    all.net.set_faults({.loss = 300, .duplication = 100, .delay_max = 20ms});
    all.run(minutes(3));
    CHECK(all.verdict(5min) == "exact");
    const auto& faults = all.net.counts();
    MESSAGE(faults.lost, " lost, ", faults.duplicated, " duplicated, ", faults.reordered,
            " reordered; ", all.ended(outcome::done), " done, ", all.ended(outcome::unknown),
            " unknown, ", all.ended(outcome::refused), " refused");
    CHECK((std::min)({faults.lost, faults.duplicated, faults.reordered}) > 0);
    CHECK(2 * all.ended(outcome::done) > all.calls.size());
}

TEST_CASE("a killed member's shards take writes within 2 s; only its calls are unknown") {
    workload all;
    all.fill();
    all.run(1s);
    const std::size_t victim = kill_a_coordinator(all);
    const time_point killed = all.net.now();
    time_point served = (time_point::max)();
    all.run(5s);
    all.finish();
    const std::size_t other = (victim + 1) % 5;
    for (const auto& each : all.calls) {
        const bool was_its = all.owners(each.shard, other)[0] == victim;
        if (each.result.outcome != outcome::done) {
            CHECK(ending(each.result) == "unknown unreachable");
            CHECK(was_its);
            CHECK(each.begun < killed + 300ms);
        } else if (each.begun >= killed) {
            CHECK(each.ended - each.begun < 2s);
            if (was_its) served = (std::min)(served, each.ended);
        }
    }
    MESSAGE("writes after ", (served - killed) / 1ms, " ms; ", all.ended(outcome::unknown),
            " unknown of ", all.calls.size());
    if (is_long()) CHECK(served < killed + 2s);
    CHECK(all.ended(outcome::unknown) > 0);
    all.restart(victim);
    CHECK(all.verdict() == "exact");
}

TEST_CASE("repeatable commands are all done despite a kill, and each counts once") {
    workload all;
    all.repeatable = true;
    all.fill();
    all.run(1s);
    const std::uint64_t retries = all.sum(&counters::retries);
    const std::size_t victim = kill_a_coordinator(all);
    const time_point killed = all.net.now();
    all.run(3s);
    all.finish();
    CHECK(all.is_all_done());
    for (const auto& each : all.calls) CHECK(each.ended < (std::max)(each.begun, killed) + 2s);
    CHECK(all.sum(&counters::retries) >= retries + 4);
    all.restart(victim);
    CHECK(all.verdict() == "exact");
}

TEST_CASE("a member that stops for 9 minutes keeps its shards, and catches up") {
    workload all;
    all.fill();
    REQUIRE(all.verdict() == "exact");
    const std::uint64_t handoffs = all.sum(&counters::handoffs);
    const std::uint32_t shard = all[0].shard_of("late");
    const std::size_t away = all.owners(shard)[0];
    const std::size_t witness = all.owners(shard)[1];
    all.net.stop(away);
    all.run(minutes(3));
    const shards::lag early = lag_of(all, away, witness);
    all.run(minutes(6));
    REQUIRE(ending(all.write(witness, "late", increment{})) == "done");
    const shards::lag late = lag_of(all, away, witness);
    MESSAGE("lag: ", early.writes, " writes, then ", late.writes, " for ", late.age / 1s, " s");
    CHECK(late.writes > early.writes);
    CHECK(late.age > minutes(5));
    CHECK(all.sum(&counters::handoffs) == handoffs);
    CHECK(all[witness].status().members.size() == 5);

    const std::size_t spaces = all[witness].status(shard).spaces;
    all.net.set_faults({.delay_min = 50ms, .delay_max = 50ms});
    all.restart(away);
    std::uint64_t seen = 0;
    all[away].read("late", {}, [&](const auto& result) { seen = count_of(result); });
    const auto is_current = [&] { return all[away].status(shard).grade == shards::grade::current; };
    REQUIRE(all.net.run_until(is_current, 60s, 1ms));
    CHECK(all[away].status(shard).spaces == spaces);
    CHECK(all.verdict() == "exact");
    CHECK(seen == 1);
    CHECK(lag_of(all, away, witness).writes == 0);
    CHECK(lag_of(all, away, witness).age == 0s);
    CHECK(all[away].status().counters.pulls > 0);
}

TEST_CASE("a member that stops for 11 minutes is replaced, and can come back") {
    workload all;
    all.fill();
    all.net.stop(2);
    all.run(minutes(10));
    CHECK(all.count(event_kind::member_replaced) == 0);
    CHECK(all.run_until([&] { return all.count(event_kind::member_replaced) > 0; }, 1min));
    CHECK(all.verdict() == "exact");
    CHECK(all[0].status().members.size() == 4);
    all.restart(2);
    all.run(3s);
    CHECK(all.verdict() == "exact");
    CHECK(all[0].status().members.size() == 5);
    CHECK(all[2].status().owned > 0);
}

TEST_CASE("while a cluster grows all calls are done, and no read is partial") {
    const auto grow = [](std::size_t from, std::size_t to) {
        workload all(from);
        all.how.copies = from == 1 ? 1 : 0;
        all.fill();
        while (all.size() < to) {
            const std::size_t added = all.add();
            REQUIRE(all.run_until([&] { return all[added].caught_up(); }));
            all.how.copies = 0;
        }
        CHECK(all.verdict() == "exact");
        CHECK(all.is_all_done());
        CHECK(all.reads.size() == 1);
        CHECK(all.reads["done"] > 0);
        CHECK(all[to - 1].status().counters.pulls > 0);
    };
    grow(5, 6);
    grow(1, scaled(10, 4));
}

TEST_CASE("while a member drains all calls are done, and it keeps no copy") {
    workload all;
    all.fill();
    const std::size_t owned = all[0].status().owned;
    const std::uint64_t handoffs = all[0].status().counters.handoffs;
    CHECK(all[0].drain());
    REQUIRE(all.run_until([&] { return all[0].drained(); }));
    CHECK(all.verdict() == "exact");
    CHECK(all.is_all_done());
    CHECK(all.reads.size() == 1);
    CHECK(all.net.engine(0).count(event_kind::drained) == 1);
    CHECK(all[0].status().counters.handoffs >= handoffs + owned);
    CHECK(all[0].status().spaces == 0);
    CHECK(all[1].status().members.size() == 4);
}

TEST_CASE("both sides of a split take partial writes, and are exact after the heal") {
    workload all(5, {.shards = scaled(4096, 12)}); // replace_after is not scaled
    all.how.partial = true;
    all.fill();
    const members two = all.all_but(all.owners(all[0].shard_of(all.counter(0))));
    all.net.partition({two});
    all.run(3s);
    all.finish();
    all.calls.clear();
    all.begin(two[0], all.counter(0));
    all.run(minutes(5));
    all.finish();
    CHECK(all.is_all_done());
    const auto is_hinted = [](const auto& each) {
        return each.result.grade == shards::grade::partial;
    };
    CHECK(std::ranges::count_if(all.calls, is_hinted) > 0);
    all.net.heal();
    const time_point healed = all.net.now();
    CHECK(all.verdict(60s) == "exact");
    MESSAGE(all.net.counts().cut, " cut, ", std::ranges::count_if(all.calls, is_hinted),
            " hinted writes; exact after ", (all.net.now() - healed) / 1s, " s");

    // The stand-in has handed off its writes, so it must not count on under their id.
    all.net.partition({two});
    all.net.run_for(1s);
    all.begin(two[0], all.counter(0));
    all.finish();
    CHECK(all.calls.back().result.grade == shards::grade::partial);
    all.net.heal();
    CHECK(all.verdict(60s) == "exact");
}

TEST_CASE("without .partial a side without an owner refuses, and nothing changes") {
    workload all(5, {.shards = scaled(4096, 12)}); // replace_after is not scaled
    all.fill();
    const members three = all.owners(all[0].shard_of(all.counter(0)));
    const members two = all.all_but(three);
    const auto beyond = shards_only_on(all, three);
    all.net.partition({two});
    all.run(3s);
    all.finish();
    all.calls.clear();
    all.begin(two[0], all.counter(0));
    all.run(minutes(5));
    all.finish();
    for (const auto& each : all.calls) {
        const bool has_no_owner = std::ranges::count(two, each.via) != 0 &&
                                  std::ranges::binary_search(beyond, each.shard);
        REQUIRE(ending(each.result) == (has_no_owner ? "refused unavailable" : "done"));
    }
    MESSAGE(all.ended(outcome::refused), " refused of ", all.calls.size());
    for (const std::uint32_t shard : beyond)
        for (const std::size_t each : two) REQUIRE_FALSE(all[each].status(shard).held);
    // To become an owner is not to have the data.
    for (const std::size_t each : three) all[two[0]].remove(all.name(each));
    CHECK(ending(all.read(two[0], all.counter(0), {.deadline = 2s})) == "refused unavailable");
    all.net.heal();
    CHECK(all.verdict(60s) == "exact");
}

TEST_CASE("with three of six killed, a scatter misses just the shards they all had") {
    workload all(6);
    all.how.partial = true;
    all.fill();
    REQUIRE(all.settle());
    const members dead = all.owners(all[0].shard_of(all.counter(0)));
    const std::size_t live = all.all_but(dead)[0];
    const auto lost = shards_only_on(all, dead);
    for (const std::size_t each : dead) all.net.stop(each);
    all.net.run_for(1s);
    all.begin(live, all.counter(0));
    all.run(minutes(10) + (is_long() ? 1min : 8s));
    all.finish();
    CHECK(all.is_all_done());
    CHECK(all.scatter(live, total{}).missing == lost);
    const auto any = all.scatter(live, total{}, {.partial = true});
    CHECK(any.partial == lost);
    CHECK(any.missing.empty());
    MESSAGE(lost.size(), " of ", all.options.shards, " shards have no live owner");
    CHECK(all[live].status().unavailable == lost);
    CHECK(all.net.engine(live).count(event_kind::shard_unavailable) > 0);
    CHECK(all[live].status().members.size() == 6);
    for (const std::size_t each : dead) all.restart(each);
    CHECK(all.verdict() == "exact");
}

TEST_CASE("an owner catches up from one that has only pulled the write itself") {
    workload all(3, {.shards = 1});
    all.counters = 2;
    all.fill();
    REQUIRE(all.settle());
    const auto owners = all.owners(0);
    all.net.partition({{owners[0]}});
    all.how.copies = 1;
    all.begin(owners[0], all.counter(0));
    all.finish();
    all.restart(owners[0]); // which ends its pushes
    for (const std::size_t cut_off : {owners[2], owners[0]}) {
        all.net.partition({{cut_off}});
        all.net.run_for(15s);
    }
    all[owners[2]].for_each_space(0, [&](std::string_view name, const account* its) {
        CHECK(its->count.value() == (name == all.counter(0) ? 2U : 1U));
    });
}

TEST_CASE("with k = 4, three of six members are lost and every shard can still be read") {
    CHECK(lose_half(6, 4) == 0);
}

TEST_CASE("the share of shards that half of the members take with them is that of a random draw" *
          doctest::skip(!is_long())) {
    for (const std::size_t size : {6U, 12U, 30U}) {
        double expected = 1;
        for (std::size_t k = 1; k <= 5; ++k) {
            const std::size_t lost_left = size / 2 + 1 - (std::min)(k, size / 2 + 1);
            expected *= static_cast<double>(lost_left) / static_cast<double>(size + 1 - k);
            const double share = lose_half(size, k);
            MESSAGE(size, " members, k = ", k, ": ", 100 * share, " %, expected ", 100 * expected);
            CHECK(share < expected + 0.025);
        }
    }
}

} // namespace scenarios_members_test
