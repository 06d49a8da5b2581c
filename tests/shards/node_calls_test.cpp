// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// How the calls of a node end.
#include "workload.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace node_calls_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using gossip::event_kind;
using shards::grade;
using shards::write_result;

namespace {

write_result erase(bank& all, const std::string& space) {
    return all.await<write_result>([&](const auto& done) { all[0].erase(space, {}, done); });
}
shards::read_result<std::uint64_t> total_of(bank& all, const std::string& space) {
    return all.await<shards::read_result<std::uint64_t>>(
        [&](const auto& done) { all[0].read(space, total{}, {}, done); });
}
std::string title_of(bank& all, std::size_t via) {
    const account its = all.read(via, "anna").value.value_or(account{});
    return its.title.value() != nullptr ? *its.title.value() : "";
}

} // namespace

TEST_CASE("a space that was never written is empty, and a query sees one space") {
    bank all = settled(2);
    const auto empty = all.read(0, "anna");
    CHECK(empty.value == account{});
    CHECK(empty.grade == grade::current);
    CHECK(all[0].status().spaces == 0);
    for (const char* space : {"anna", "anna", ""}) all.write(1, space, increment{});
    CHECK(total_of(all, "anna").value == 2U);
    CHECK(total_of(all, "").value == 1U);
    CHECK(ending(erase(all, "")) == "done");
    CHECK(ending(erase(all, "")) == "done");
    CHECK(ending(total_of(all, "")) == "refused erased");
    const auto found = all.scatter(0, shards::census{});
    REQUIRE(found.answers.size() == 1);
    CHECK(found.answers[0].spaces == 1);
}

TEST_CASE("a command that throws keeps its earlier changes, and a query that throws says why") {
    bank all = settled(2);
    const auto written = all.write(0, "poison", increment_and_throw{});
    CHECK(ending(written) == "threw");
    CHECK(written.error == "overdrawn");
    CHECK(count_of(all.read(1, "poison", {.after = written.token})) == 1);
    const auto one = total_of(all, "poison");
    CHECK(ending(one) == "threw");
    CHECK(one.error == "poison");
    CHECK_FALSE(one.value);
    const auto found = all.scatter(1, total{});
    CHECK(ending(found) == "threw");
    CHECK(found.error == "poison");
    CHECK(found.missing == std::vector{0U});
    CHECK(all[0].status().counters.writes_threw == 1);
}

TEST_CASE("a scatter that misses shards is refused, unless it may be partial") {
    bank all(5, {.shards = 32});
    REQUIRE(all.settle());
    for (int i = 0; i < 100; ++i) all.write(0, std::to_string(i), increment{});
    const auto owners = all.owners(0);
    const std::size_t via = all.all_but(owners)[0];
    for (const std::size_t down : owners) all.net.stop(down);
    all.net.run_for(20s);

    const auto found = all.scatter(via, total{});
    CHECK(ending(found) == "refused unavailable");
    CHECK(std::ranges::contains(found.missing, 0U));
    CHECK(found.covered > 0);
    CHECK_FALSE(found.answers.empty());

    const auto some = all.scatter(via, total{}, {.partial = true});
    CHECK(ending(some) == "done");
    CHECK(some.covered == found.covered);
}

TEST_CASE("calls wait for the founding, and say so if it does not come") {
    bank all(0, {.shards = 1});
    all.expect = 2;
    all.add();
    CHECK(ending(all.write(0, "anna", increment{}, {.deadline = 1s})) == "refused not_founded");
    CHECK(ending(all.read(0, "anna")) == "refused not_founded");
    CHECK(ending(all.scatter(0, total{})) == "refused not_founded");
    CHECK_FALSE(all[0].status().founded);
    CHECK_FALSE(all[0].caught_up());
    all.add();
    CHECK(ending(all.write(0, "anna", increment{}, {.deadline = 1min})) == "done");
}

TEST_CASE("the reason of a refusal is that of the last attempts") {
    bank all = settled(2);
    all.net.stop(1);
    all.restart(0);
    CHECK(ending(all.write(0, "anna", increment{}, {.deadline = 500ms})) == "refused starting");
    CHECK(ending(all.write(0, "anna", increment{})) == "refused too_few_copies");
    CHECK(ending(all.write(0, "anna", increment{}, {.copies = 1})) == "done");

    all.disks[0]->is_full = true;
    CHECK(ending(all.write(0, "anna", increment{}, {1s, 1})) == "unknown timeout");
    CHECK(ending(all.write(0, "anna", increment{}, {1s, 1})) == "refused disk_behind");
    CHECK(ending(all.read(0, "anna")) == "done");
    CHECK(ending(all.await<write_result>([&](const auto& done) {
              all[0].write("anna", increment{}, {}, done);
              all.net.run_for(1s);
              all.disks[0]->is_full = false;
          })) == "refused too_few_copies");
}

TEST_CASE("a write that all decline is refused, wherever its deadline falls") {
    bank all = settled(2, {.replicas = 1, .shards = 1});
    const std::size_t via = all.all_but(all.owners(0))[0];
    all.net.set_faults({.delay_min = 20ms, .delay_max = 20ms});
    CHECK(all.write(via, "anna", increment{}, {.deadline = 0s}).outcome ==
          shards::outcome::refused);
    const shards::token never{0, {1}, 1};
    for (duration deadline = 200ms; deadline < 700ms; deadline += 37ms)
        CHECK(ending(all.write(via, "anna", increment{}, {.deadline = deadline, .after = never})) ==
              "refused behind_token");
}

TEST_CASE("a write is unknown if its coordinator stops answering, and refused if none is left") {
    bank all = settled(2, {.replicas = 1, .shards = 1});
    const std::size_t owner = all.owners(0)[0], via = 1 - owner;
    REQUIRE(ending(all.write(via, "anna", increment{})) == "done");
    all.net.pause(owner, 800ms);
    CHECK(ending(all.write(via, "anna", increment{})) == "done");
    all.net.stop(owner);
    CHECK(ending(all.write(via, "anna", increment{})) == "unknown unreachable");
    CHECK(ending(all.write(via, "anna", increment{})) == "refused unavailable");
    CHECK(ending(all.scatter(via, total{})) == "refused unavailable");
    const auto stand_in = all.read(via, "anna", {.partial = true});
    CHECK(stand_in.value == account{});
    CHECK(stand_in.grade == grade::partial);
    const shards::counters counted = all[via].status().counters;
    CHECK(counted.writes_done == 2);
    CHECK(counted.writes_unknown == 1);
    CHECK(counted.writes_refused == 1);
    CHECK(counted.scatters_incomplete == 1);
}

TEST_CASE("a long name and a full shard are refused, and an erasure makes room") {
    bank all = settled(1, {.replicas = 1, .shards = 1, .max_shard = 1000});
    const std::string longest(shards::options::max_name, 'n');
    CHECK(ending(all.read(0, longest)) == "done");
    CHECK(ending(all.read(0, longest + 'n')) == "refused too_large");
    CHECK(ending(all.write(0, "anna", note{std::string(2000, 'a')})) == "done");
    CHECK(ending(all.write(0, "bert", increment{})) == "refused shard_full");
    CHECK(ending(erase(all, "anna")) == "done");
    CHECK(ending(all.write(0, "bert", increment{})) == "done");
}

TEST_CASE("an answer above 64 MiB is refused" * doctest::skip(!is_long())) {
    bank all = settled(1, {.replicas = 1, .shards = 1, .max_shard = std::size_t{128} << 20U});
    for (char letter = 0; letter < 68; ++letter)
        REQUIRE(ending(all.write(0, "anna", note{std::string(1'000'000, letter)})) == "done");
    CHECK(ending(all.read(0, "anna")) == "refused too_large");
    CHECK(ending(total_of(all, "anna")) == "done");
}

TEST_CASE("a scatter has an answer for each 64 shards, and folds at most 1,000 spaces a tick") {
    bank all = settled(1, {.replicas = 1, .shards = 130});
    for (int i = 0; i < 1001; ++i)
        all[0].write(std::to_string(i), increment{}, {}, [](const write_result&) {});
    all.net.run_for(1s);
    shards::scatter_result<std::uint64_t> found;
    all[0].scatter(total{}, {}, [&](const auto& result) { found = result; });
    CHECK(all[0].status().open_calls == 3);
    for (int i = 0; i < 2; ++i) all[0].tick(all.net.now());
    CHECK(found.answers.empty());
    for (int i = 0; i < 4; ++i) all[0].tick(all.net.now()); // it begins with fewer
    CHECK(found.answers.size() == 3);
    CHECK(sum_of(found) == 1001);
}

TEST_CASE("a member with 4,096 scatters to serve declines the next as overloaded") {
    bank all = settled(1, {.replicas = 1, .shards = 1, .max_calls = 5000});
    for (int i = 0; i < 4096; ++i) all[0].scatter(total{}, {}, [](const auto&) {});
    CHECK(ending(all.scatter(0, total{}, {.deadline = 20ms})) == "refused overloaded");
    CHECK(ending(all.scatter(0, total{})) == "done");
}

TEST_CASE("a callback may make calls or throw, and each runs once, inside a tick") {
    bank all = settled(1, {.replicas = 1, .shards = 1, .max_calls = 3});
    std::vector<std::string> seen;
    const std::function<void(write_result)> again = [&](const write_result& result) {
        seen.push_back(ending(result));
        if (seen.size() < 10) all[0].write("anna", increment{}, {}, again);
    };
    all[0].write("anna", increment{}, {}, again);
    CHECK(seen.empty());
    all.net.run_for(1s);
    CHECK(seen == std::vector<std::string>(10, "done"));

    seen.clear();
    for (int i = 0; i < 4; ++i)
        all[0].read("anna", {}, [&](const auto& result) {
            seen.push_back(ending(result));
            if (seen.size() <= 2) throw std::domain_error("of a callback");
        });
    CHECK_THROWS_AS(all[0].tick(all.net.now()), std::domain_error);
    CHECK(all[0].next_deadline() <= all.net.now());
    CHECK_THROWS_AS(all[0].tick(all.net.now()), std::domain_error);
    all.net.run_for(1s);
    CHECK(seen == std::vector<std::string>{"refused too_many_calls", "done", "done", "done"});
    CHECK(all[0].status().open_calls == 0);
}

TEST_CASE("a member that quiesces before it leaves ends no call as unknown") {
    workload all(4, {.shards = 4});
    all.fill();
    const std::size_t leaver = all.owners(all[0].shard_of(all.counter(0)))[0];
    for (std::size_t step = 0; step < 4 || !all[leaver].is_quiet(); ++step) {
        REQUIRE(step < 100);
        if (step == 3) all[leaver].quiesce();
        for (const std::size_t via : all.all_but({leaver})) all.begin(via, all.counter(0));
        all.net.run_for(1ms);
    }
    CHECK(ending(all.read(leaver, "anna")) == "refused stopped");
    all[leaver].leave();
    all.net.run_for(1ms);
    all.net.stop(leaver);
    all.run(1s);
    all.finish();
    CHECK(all.is_all_done());
    CHECK(all.count(event_kind::member_left) == 3);
    CHECK(all[(leaver + 1) % 4].status().members.size() == 4);
}

TEST_CASE("leave ends the open calls: unknown if they were sent, else refused") {
    bank all = settled(2);
    all.write(0, "anna", increment{});
    std::vector<std::string> seen;
    const auto keep = [&](const write_result& result) { seen.push_back(ending(result)); };
    all[0].write("anna", increment{}, {}, keep);
    all.net.run_for(0s);
    all[0].write("anna", increment{}, {}, keep);
    all[0].leave();
    all.net.run_for(0s);
    CHECK(seen == std::vector<std::string>{"unknown stopped", "refused stopped"});
}

TEST_CASE("a stamp is later than all that its coordinator has seen, whatever its clock says") {
    bank all = settled(3);
    const auto owners = all.owners(0);
    all.net.engine(owners[0]).skew = 30s;
    all.net.engine(owners[1]).skew = -20s;
    REQUIRE(ending(all.write(0, "anna", set_title{"ahead"}, {.copies = 3})) == "done");
    all.net.stop(owners[0]);
    all.restart(owners[1]);
    all.net.engine(owners[1]).skew = -20s;
    REQUIRE(ending(all.write(owners[1], "anna", set_title{"behind"})) == "done");
    CHECK(title_of(all, owners[2]) == "behind");
}

TEST_CASE("a stamp that is too far ahead is not merged or acknowledged until its time comes") {
    bank all = settled(2);
    const auto owners = all.owners(0);
    all.net.engine(owners[0]).skew = 70s; // and it does not know the other clock yet
    all.net.engine(owners[1]).skew = 0s;
    CHECK(ending(all.write(owners[0], "anna", set_title{"early"})) == "unknown timeout");
    CHECK(all[owners[1]].status().spaces == 0);
    CHECK(all.net.engine(owners[1]).count(event_kind::clock_too_far_ahead) == 1);
    CHECK(all.settle());
    CHECK(all[owners[1]].status().spaces == 1);
}

} // namespace node_calls_test
