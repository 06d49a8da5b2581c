// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// The table of members, and what a node shows of itself.
#include "workload.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <string>
#include <vector>

namespace node_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using gossip::event_kind;
using shards::grade;
using shards::write_result;

namespace {

std::string listed(bank& all, std::size_t by) {
    std::string text;
    for (const shards::member_status& each : all[by].status().members)
        text += (text.empty() ? "" : " ") + each.name + (each.draining ? "-draining" : "");
    return text;
}
gossip::event last_event(bank& all, std::size_t member, event_kind kind) {
    gossip::event found;
    for (const gossip::event& each : all.net.engine(member).events)
        if (each.kind == kind) found = each;
    REQUIRE(found.kind == kind);
    return found;
}

} // namespace

TEST_CASE("options out of range, or other than those of the files, are refused by name") {
    bank all = settled(1, {.shards = 4});
    const auto error_of = [&](const shards::options& chosen) -> std::string {
        try {
            const account_node made(all.identity(0), chosen);
            return "none";
        } catch (const std::invalid_argument& thrown) {
            return thrown.what();
        }
    };
    CHECK(error_of({.shards = 4}) == "none");
    for (const std::size_t replicas : {0U, 17U})
        CHECK(error_of({.replicas = replicas}) == "shards: replicas is 1 to 16");
    for (const std::size_t count : {0U, 65'537U}) {
        CHECK(error_of({.shards = count}) == "shards: shards is 1 to 65,536");
        CHECK(error_of({.max_calls = count}) == "shards: max_calls is 1 to 65,536");
    }
    CHECK(error_of({.replace_after = 0s}) == "shards: replace_after is at least a second");
    CHECK(error_of({.scrub_every = 0s}) == "shards: scrub_every is at least a second");
    CHECK(error_of({.max_shard = 1U << 30U}) == "shards: max_shard is at most 512 MiB");
    CHECK(error_of({.shards = 4, .weight = 0}) ==
          "shards: drain this member before its weight is 0");
    CHECK(error_of({.shards = 5}) ==
          "shards: the files were written with shards = 4 and "
          "replicas = 3, which cannot be changed: use these, or an empty folder");
    CHECK_THROWS_AS(all.write(0, "anna", increment{}, {.copies = 4}), std::invalid_argument);
    CHECK_THROWS_AS(all[0].status(4), std::out_of_range);
    CHECK_THROWS_AS(all[0].accept_loss(4, [](const write_result&) {}), std::out_of_range);
}

struct preset_account {
    joinery::crdt::g_counter visits = joinery::crdt::g_counter().increment({1});
};

TEST_CASE("a state with an initial value is refused") {
    CHECK_THROWS_AS(shards::detail::typed_schema<preset_account>(), std::invalid_argument);
}

TEST_CASE("two starts from an identity without entropy write under different ids") {
    gossip::identity who;
    who.name = "anna";
    const auto log_of_start = [&] {
        account_node started(who, {.shards = 1});
        std::vector<std::byte> log;
        for (gossip::time_point now{1h}; now < gossip::time_point{1h + 5s}; now += 100ms) {
            started.tick(now);
            while (const auto write = started.poll_store()) {
                if (write->name.starts_with("shards-log-")) log.append_range(write->bytes);
                started.stored(write->id);
            }
        }
        return log;
    };
    CHECK((log_of_start() != log_of_start()));
}

TEST_CASE("status and events show the founding, the copies and the members") {
    bank all = settled(4, {.shards = 4});
    for (const char* space : {"anna", "bert"}) all.write(3, space, increment{});
    REQUIRE(all.settle());
    std::size_t owned = 0, spaces = 0;
    for (std::size_t i = 0; i < 4; ++i) {
        const shards::status its = all[i].status();
        CHECK((its.founded && its.ready && !its.zones_unequal && !its.disk_behind));
        CHECK((its.shards == 4 && its.replicas == 3 && its.unavailable.empty()));
        CHECK(its.partial + its.incoming + its.outgoing + its.open_calls == 0);
        CHECK(its.members[i].shards == its.owned);
        CHECK(its.log_bytes > 0);
        CHECK(listed(all, i) == "m0 m1 m2 m3");
        CHECK(all[i].lags().size() == 3);
        CHECK(all.net.engine(i).count(event_kind::founded) == 1);
        CHECK(all.net.engine(i).count(event_kind::caught_up) == 1);
        CHECK(all.net.engine(i).count(event_kind::member_up) == 3);
        owned += its.owned;
        spaces += its.spaces;
    }
    CHECK(owned == 12);
    CHECK(spaces == 6);
    CHECK(all.sum(&shards::counters::coordinated) == 2);
    CHECK(all.count(event_kind::shard_unavailable) + all.count(event_kind::zones_unequal) == 0);
    all.net.stop(3);
    REQUIRE(all.net.run_until([&] { return all.count(event_kind::member_down) == 3; }, 60s));
    CHECK_FALSE(all[0].status().members[3].reachable);
}

TEST_CASE("zones of unequal size are reported once") {
    bank all(3, {.replicas = 2, .shards = 4}, chosen_seed(), {"a", "a", "b", "b"});
    all.net.run_for(15s);
    CHECK(all[0].status().zones_unequal);
    CHECK(all[0].status().members[2].zone == "b");
    CHECK(all[2].status().owned == 4);
    CHECK(all.count(event_kind::zones_unequal) == 3);
    all.add();
    all.net.run_for(3s);
    CHECK_FALSE(all[0].status().zones_unequal);
}

TEST_CASE("a member with another layout is reported, and gets neither shards nor calls") {
    bank all = settled(2, {.shards = 4});
    all.options.shards = 8;
    all.add();
    all.net.run_for(3s);
    const gossip::event told = last_event(all, 0, event_kind::layout_differs);
    CHECK(told.name == "m2");
    CHECK(told.names ==
          std::vector<std::string>{"shards = 8", "replicas = 3", "the same state type"});
    CHECK(all.net.engine(2).count(event_kind::layout_differs) == 2);
    CHECK(listed(all, 0) == "m0 m1");
    CHECK(ending(all.write(0, "anna", increment{})) == "done");
    CHECK(ending(all.write(2, "anna", increment{})) == "refused not_founded");
    CHECK(all[2].status().spaces == 0);
}

TEST_CASE("a member of weight 0 routes calls, and holds nothing") {
    bank all = settled(2, {.shards = 4});
    all.options.weight = 0;
    all.add();
    const auto written = all.write(2, "anna", increment{});
    CHECK(ending(written) == "done");
    CHECK(count_of(all.read(2, "anna", {.after = written.token})) == 1);
    CHECK(sum_of(all.scatter(2, total{})) == 1);
    CHECK(ending(all.write(2, "anna", increment{}, {1s, 3, true})) == "refused too_few_copies");
    CHECK(listed(all, 2) == "m0 m1");
    CHECK(all[2].status().spaces == 0);
    CHECK(all.settle());
}

TEST_CASE("an owner that comes back empty with weight 0 unlists itself") {
    bank all = settled(3, {.replicas = 2, .shards = 4});
    all.options.weight = 0;
    all.wipe(2);
    all.net.run_for(3s);
    CHECK(listed(all, 0) == "m0 m1");
    CHECK(all[0].status().current == 4);
}

TEST_CASE("a drained member that a late change lists again unlists itself") {
    bank all = settled(4, {.replicas = 2, .shards = 4});
    all.net.partition({{0}});
    for (int i = 0; i < 3; ++i) {
        all[0].drain("m3");
        all.net.run_for(1ms);
        all[0].cancel_drain("m3");
        all.net.run_for(1ms);
    }
    all[0].drain("m0");
    all[1].drain("m0");
    all[3].drain();
    REQUIRE(all.net.run_until([&] { return all[3].drained(); }, 60s));
    all.net.heal();
    REQUIRE(all.net.run_until([&] { return all[0].drained(); }, 60s));
    all.net.run_for(2s);
    CHECK(listed(all, 1) == "m1 m2");
    CHECK(all[3].status().owned == 0);
}

TEST_CASE("a drain waits for k other members, survives a restart, and can be cancelled") {
    bank all = settled(3, {.shards = 4});
    CHECK_FALSE(all[0].drain("nobody"));
    CHECK_FALSE(all[0].cancel_drain("nobody"));
    CHECK(all[0].drain("m2"));
    all.net.run_for(2s);
    all.restart(2);
    all.net.run_for(3s);
    CHECK(listed(all, 2) == "m0 m1 m2-draining");
    CHECK(all[2].status().outgoing == 4);
    CHECK_FALSE(all[2].drained());
    CHECK(ending(all.write(2, "anna", increment{}, {.copies = 3})) == "done");
    all.net.partition({{2}});
    CHECK(all.scatter(2, total{}).stale == std::vector{0U, 1U, 2U, 3U});
    all.net.heal();
    CHECK(all[1].cancel_drain("m2"));
    all.net.run_for(2s);
    CHECK(listed(all, 2) == "m0 m1 m2");
    CHECK(all[2].status().current == 4);
}

TEST_CASE("changes of the table between two ticks build on each other") {
    bank all = settled(3, {.replicas = 2, .shards = 4});
    all.net.stop(2);
    CHECK(all[0].drain("m1"));
    CHECK(all[0].cancel_drain("m1"));
    CHECK(all[0].remove("m2"));
    CHECK_FALSE(all[0].drain("m2"));
    all.net.run_for(2s);
    CHECK(listed(all, 0) == "m0 m1");
}

TEST_CASE("remove gives the shards of a dead member to the others; a live one relists itself") {
    workload all(4, {.shards = 4});
    all.fill();
    CHECK_FALSE(all[0].remove("nobody"));
    CHECK(all[0].remove("m1"));
    all.run(3s);
    CHECK(listed(all, 0) == "m0 m1 m2 m3");
    all.net.stop(3);
    CHECK(all[0].remove("m3"));
    CHECK(all.verdict() == "exact");
    CHECK(listed(all, 1) == "m0 m1 m2");
}

TEST_CASE("a lost shard stays unavailable until accept_loss, and its data may still return") {
    bank all = settled(2, {.replicas = 1, .shards = 1});
    const std::size_t lost = all.owners(0)[0], left = 1 - lost;
    const auto accept = [&] {
        return all.await<write_result>([&](auto done) { all[left].accept_loss(0, done); });
    };
    all.write(0, "anna", increment{});
    CHECK(accept().grade == grade::current);
    all.net.stop(lost);
    REQUIRE(all.net.run_until([&] { return all.count(event_kind::shard_unavailable) > 0; }, 60s));
    CHECK(last_event(all, left, event_kind::shard_unavailable).amount == 1);
    all[left].remove(all.name(lost));
    CHECK(ending(all.read(left, "anna")) == "refused unavailable");
    CHECK(all[left].status().partial == 1);
    CHECK(all[left].status(0).incoming);
    const write_result accepted = accept();
    CHECK(ending(accepted) == "done");
    CHECK(accepted.grade == grade::partial);
    all.restart(left);
    CHECK(ending(all.write(left, "anna", increment{})) == "done");
    CHECK(count_of(all.read(left, "anna")) == 1);
    all.restart(lost);
    all.net.run_for(3s);
    REQUIRE(all.settle());
    CHECK(count_of(all.read(left, "anna")) == 2);
}

TEST_CASE("with expect = 1, a member founds only if its seeds do not answer") {
    bank all = settled(1, {.replicas = 1, .shards = 4});
    all.write(0, "anna", increment{});
    all.net.set_faults({.delay_min = 20ms, .delay_max = 20ms});
    all.add();
    CHECK(count_of(all.read(1, "anna")) == 1);
    all.net.partition({{0, 1}});
    all.add();
    CHECK(ending(all.write(2, "anna", increment{})) == "done");
}

TEST_CASE("a joiner is never the only owner of a founded cluster's shards") {
    bank all = settled(3, {.shards = 4});
    const std::size_t joiner = all.add();
    REQUIRE(all.net.run_until([&] { return all[joiner].status().founded; }, 10s, 1ms));
    CHECK(listed(all, joiner) == "m0 m1 m2 m3");
}

TEST_CASE("a founder that lost its disk founds again, and the two histories merge") {
    bank all(0, {.replicas = 2, .shards = 4}, chosen_seed());
    all.expect = 1; // so m0 has no seeds
    for (int i = 0; i < 3; ++i) all.add();
    all.net.run_for(3s);
    REQUIRE(all.settle());
    REQUIRE(ending(all.write(0, "anna", increment{})) == "done");
    all.net.partition({{0}});
    all.wipe(0);
    CHECK(ending(all.write(0, "anna", increment{}, {.copies = 1})) == "done");
    CHECK(count_of(all.read(0, "anna")) == 1);
    all.net.heal();
    REQUIRE(all.net.run_until([&] { return listed(all, 0) == "m0 m1 m2"; }, 60s));
    all.net.run_for(2s);
    REQUIRE(all.settle());
    CHECK(count_of(all.read(1, "anna")) == 2);
    CHECK(all.scatter(2, total{}).covered == 1);
}

TEST_CASE("a damaged log is reported, and its shards come back from the others") {
    workload all(3, {.shards = 4});
    all.fill();
    for (auto& [name, record] : all.disks[1]->records)
        if (name.starts_with("shards-log-")) record.bytes.at(40) ^= std::byte{1};
    all.restart(1);
    CHECK(all.verdict() == "exact");
    CHECK(last_event(all, 1, event_kind::store_damaged).names.size() == 1);
}

TEST_CASE("one seed replays byte for byte") {
    const auto play = [](std::uint64_t seed) {
        bank all(4, {.shards = 4}, seed);
        all.net.set_faults({.loss = 100, .duplication = 50, .delay_max = 10ms});
        for (std::size_t i = 0; i < 8; ++i) {
            if (i == 4) all.restart(1);
            all.write(i % 4, "s" + std::to_string(i % 3), set_title{"t"});
        }
        all.scatter(0, total{});
        std::vector<std::vector<std::byte>> stored;
        for (const auto& [name, record] : all.disks[1]->records) stored.push_back(record.bytes);
        return std::pair(all.net.trace(), stored);
    };
    const auto first = play(chosen_seed());
    CHECK(first == play(chosen_seed()));
    CHECK(first.first != play(chosen_seed() + 1).first);
}

TEST_CASE("an idle node ticks a few times a second, and writes nothing") {
    bank all = settled(3, {.shards = 4});
    all.write(0, "anna", increment{});
    all.net.run_for(3s);
    const auto ticks_a_second = [&] {
        const std::uint64_t before = all.net.engine(0).ticks;
        all.net.run_for(10s);
        return (all.net.engine(0).ticks - before) / 10;
    };
    const std::uint64_t writes = all.disks[0]->writes;
    CHECK(ticks_a_second() < 20);
    CHECK(all.disks[0]->writes == writes);
    all.net.stop(1);
    all.net.stop(2);
    all[0].write("anna", increment{}, {.deadline = 1min}, [](const write_result&) {});
    CHECK(ticks_a_second() < 70);
    CHECK(all.net.counts().stalled == 0);
}

} // namespace node_test
