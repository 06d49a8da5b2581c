// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Scenarios 12 to 20: disks, ids, tokens, scatters, erasures and limits.
#include "../cases.hpp"
#include "workload.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <vector>

namespace scenarios_data_test {

using namespace shard_tests;
using namespace std::chrono_literals;
using gossip::event_kind;
using joinery::storage::store_request;
using shards::counters;
using shards::outcome;

namespace {

/// Stores a part of each append that is under way, and restarts all. Returns how many are torn.
std::size_t restart_torn(workload& all) {
    std::size_t torn = 0;
    for (std::size_t i = 0; i < all.size(); ++i) {
        auto& under_way = all.net.engine(i).under_way;
        if (!under_way.empty() && under_way.front().second.what == store_request::kind::append) {
            store_request& write = under_way.front().second;
            const auto kept = static_cast<std::size_t>(all.chance.below(write.bytes.size() + 1));
            torn += kept != 0 && kept != write.bytes.size() ? 1U : 0U;
            write.bytes.resize(kept);
            all.disks[i]->apply(write);
        }
        all.disks[i]->before_write = {};
        all.disks[i]->is_stalled = false;
        all.restart(i);
    }
    return torn;
}

/// The notes of the space that a process would find on the member's disk.
crdt::g_set<std::string> notes_on_disk(bank& all, std::size_t member, const std::string& space) {
    const account_node restored(all.identity(member), all.options);
    crdt::g_set<std::string> found;
    restored.for_each_space(restored.shard_of(space), [&](auto name, const account* its) {
        if (name == space) found = its->notes;
    });
    return found;
}

note of_size(std::size_t encoded, char letter) {
    note made{std::string(encoded, letter)};
    joinery::wire::writer w;
    joinery::wire::put(w, made);
    made.text.resize(2 * encoded - w.size());
    return made;
}

} // namespace

TEST_CASE("all power is cut at each disk write, and the counters are exact") {
    std::size_t cuts = 0, torn = 0, noticed = 0;
    std::uint64_t compactions = 0;
    const std::uint64_t stride = is_long() ? 1 : 10 + joinery_test::divisor();
    for (std::uint64_t at = 1 + chosen_seed() * 37 % stride;; at += stride, ++cuts) {
        CAPTURE(at);
        workload all(5, {.shards = 4, .least_log = 0});
        all.chance = gossip::random(chosen_seed());
        all.counters = 8;
        all.per_second = 20;
        std::uint64_t writes = 0;
        for (const auto& each : all.disks)
            each->before_write = [&](const store_request&) {
                if (++writes < at) return;
                for (const auto& any : all.disks) any->is_stalled = true;
            };
        if (!all.run_until([&] { return writes >= at; }, 4s)) break;
        compactions += all.sum(&counters::compactions);
        all.chance = gossip::random(at);
        torn += restart_torn(all);
        all.per_second = 4;
        all.run(1s);
        REQUIRE(all.verdict() == "exact");
        noticed += all.count(event_kind::new_incarnation);
    }
    MESSAGE(cuts, " cuts, ", torn, " torn appends, ", compactions, " compactions");
    CHECK(torn > 0);
    CHECK(noticed > 0);
    CHECK(compactions > 0);
}

TEST_CASE("any one disk is lost with the power, and the counters are exact") {
    workload all;
    all.fill();
    for (std::size_t turn = 0; turn < scaled(5, 2); ++turn) {
        const std::size_t lost = (turn + chosen_seed() - 1) % 5;
        // The last writes are done as soon as that disk allows, or not at all.
        for (std::size_t i = 0; i < 5; ++i) all.disks[i]->latency = i == lost ? 1ms : 100ms;
        all.run(1s);
        for (std::size_t i = 0; i < 12; ++i) all.begin(lost, all.counter(i));
        all.net.run_for(50ms);
        restart_torn(all);
        all.wipe(lost);
        all.run(1s);
        REQUIRE(all.verdict() == "exact");
        CHECK(all[lost].status().counters.pulls >= all[lost].status().owned);
    }
    CHECK(all.ended(outcome::done) > 0);
}

TEST_CASE("while two members name each other as owner, a write stays on its disks") {
    bank all(3, {.replicas = 2, .shards = 1}, chosen_seed());
    REQUIRE(all.settle());
    const std::size_t a = all.owners(0)[0], b = all.owners(0)[1], c = 3 - a - b;
    // A change of the table that cannot be stored holds here, and is not gossiped.
    for (disk* each : {all.disks[0].get(), all.disks[1].get(), all.disks[2].get()})
        each->before_write = [each](const store_request& write) {
            each->is_full = !write.name.starts_with("shards-log-");
        };
    std::vector<std::string> done{"first"};
    REQUIRE(ending(all.write(a, "anna", note{done[0]})) == "done");
    std::size_t crossed = 0;
    // Who is no owner by the tables of a, b and c.
    const auto play = [&](std::array<std::size_t, 3> left_out, duration length) {
        for (std::size_t i = 0; i < 3; ++i) {
            account_node& its = all[std::array{a, b, c}[i]];
            for (std::size_t each = 0; each < 3; ++each)
                each == left_out[i] ? its.drain(all.name(each)) : its.cancel_drain(all.name(each));
        }
        all.net.run_for(length);
        crossed += !all[a].status(0).owned && !all[b].status(0).owned ? 1U : 0U;
        std::vector<crdt::g_set<std::string>> disks;
        for (std::size_t i = 0; i < 3; ++i) disks.push_back(notes_on_disk(all, i, "anna"));
        for (const std::string& text : done)
            REQUIRE(std::ranges::count_if(disks, [&](auto& on) { return on.contains(text); }) >= 2);
    };
    all.disks[c]->is_stalled = true;
    play({a, a, a}, 1500ms);
    play({c, c, a}, 200ms);
    all.disks[c]->is_stalled = false;
    play({a, b, a}, 3s);
    CHECK(crossed == 1);
    play({a, a, a}, 3s);
    CHECK_FALSE(all[a].status(0).held);

    gossip::random chance(chosen_seed());
    const auto any = [&] { return static_cast<std::size_t>(chance.below(3)); };
    for (std::size_t turn = 0; turn < scaled(400, 6); ++turn) {
        CAPTURE(turn);
        all.disks[turn % 3]->latency = chance.chance(1, 3) ? 150ms : 1ms;
        all.net.heal();
        if (chance.chance(1, 5)) all.net.partition({{any()}});
        const note next{std::to_string(turn)};
        const std::size_t via = any();
        all[via].write("anna", next, {}, [&done, next](const shards::write_result& result) {
            if (result.outcome == outcome::done) done.push_back(next.text);
        });
        play({any(), any(), any()}, std::chrono::milliseconds(chance.below(900)));
        if (done.size() > 20) done.erase(done.begin() + 1);
    }
    MESSAGE(crossed, " turns with crossed tables, ", all.sum(&counters::handoffs), " handoffs");
}

TEST_CASE("moves and restarts leave a shard at most five ids, and use no dot twice") {
    workload all(5, {.shards = 1});
    all.counters = 2;
    all.fill();
    const auto write = [&] {
        REQUIRE(all.verdict() == "exact");
        for (std::size_t i = 0; i < 5; ++i) all.begin(i, all.counter(i % 2));
        all.finish();
    };
    const std::vector<std::size_t> owners = all.owners(0);
    for (std::size_t turn = 0; turn < scaled(1000, 5); ++turn) {
        CAPTURE(turn);
        const std::size_t mover = owners[turn % 8 == 7 ? 1 + turn / 8 % 2 : 0];
        all[mover].drain();
        REQUIRE(all.net.run_until([&] { return all[mover].drained(); }, 60s, 500ms));
        write();
        all[mover].cancel_drain(all.name(mover));
        REQUIRE(all.net.run_until([&] { return all[mover].status(0).held; }, 60s, 500ms));
        write();
        all.restart(owners[turn % 3]);
        write();
    }
    CHECK(all.verdict() == "exact");
    CHECK(all.is_all_done());
    MESSAGE(all[owners[0]].status(0).ids, " ids after ", all.net.counts().restarts, " restarts");
    CHECK(all[owners[0]].status(0).ids <= 2); // one for each disk that has coordinated
}

TEST_CASE("an older folder or block image is restored; ids are new, counters exact") {
    workload all;
    all.fill();
    const std::size_t member = all.owners(all[0].shard_of(all.counter(0)))[0];
    const auto writer = [&] {
        all.begin(member, all.counter(0));
        all.finish();
        REQUIRE(all.verdict() == "exact");
        const auto is_it = [&](const auto& each) {
            return each.shard == all[0].shard_of(all.counter(0));
        };
        return std::find_if(all.calls.rbegin(), all.calls.rend(), is_it)->result.token.writer;
    };
    for (const bool is_folder : {true, false}) {
        CAPTURE(is_folder);
        auto backup = all.disks[member]->records;
        all.run(2s);
        const crdt::replica_id before = writer();
        for (auto& [name, each] : backup)
            if (is_folder) each.born = ++all.disks[member]->births;
        all.disks[member]->records = backup;
        all.restart(member);
        all.begin(member, all.counter(0));
        all.run(3s);
        REQUIRE(all.verdict() == "exact");
        CHECK(writer() != before);
        CHECK(all[member].status().counters.new_ids > 0);
    }
}

TEST_CASE("cut off from all who have a write, a read with its token is refused") {
    workload all;
    all.fill();
    REQUIRE(all.settle());
    const std::string space = all.counter(0);
    const auto owners = all.owners(all[0].shard_of(space));
    const std::size_t reader = all.all_but(owners)[0];
    all.net.partition({{owners[0], reader}});
    all.net.run_for(1s);
    all.begin(owners[1], space);
    all.finish();
    REQUIRE(all.is_all_done());
    const shards::token token = all.calls.back().result.token;
    CHECK(count_of(all.read(reader, space)) == 1);
    for (const bool partial : {false, true}) {
        const auto seen = all.read(reader, space, {.partial = partial, .after = token});
        CHECK(ending(seen) == "refused behind_token");
        CHECK_FALSE(seen.value);
    }
    const auto found = all.scatter(reader, total{}, {1s, true, token});
    CHECK(found.missing == std::vector{token.shard});
    CHECK(ending(found) == "done behind_token");
    const auto whole = all.scatter(reader, total{}, {.deadline = 1s, .after = token});
    CHECK(ending(whole) == "refused behind_token");
    CHECK(std::ranges::count(whole.missing, token.shard) == 1);
    all.net.heal();
    CHECK(count_of(all.read(reader, space, {.deadline = 1min, .after = token})) == 2);
    CHECK(all.verdict() == "exact");
}

TEST_CASE("a scatter counts each shard once despite pauses, and keeps its deadline") {
    workload all;
    all.fill();
    REQUIRE(all.settle());
    const auto three = all.owners(0);
    const std::size_t via = all.all_but(three)[0];
    // On this network, the answers of a member that wakes up race with those of its stand-ins.
    all.net.set_faults({.delay_min = 40ms, .delay_max = 60ms});
    const std::uint64_t retries = all.sum(&counters::retries);
    for (const duration length : {100ms, 520ms, 600ms, 700ms, 3000ms}) {
        all.net.pause(three[0], length);
        const auto found = all.scatter(via, total{});
        CHECK(found.covered == 1);
        CHECK(sum_of(found) == all.counters);
        all.net.run_for(length);
    }
    CHECK(all.sum(&counters::retries) > retries);
    REQUIRE(all.settle());

    for (const std::size_t each : three) all.net.pause(each, 4s);
    const time_point begun = all.net.now();
    const auto found = all.scatter(via, total{}, {.deadline = 3s});
    CHECK(all.net.now() - begun >= 3s);
    CHECK(all.net.now() - begun < 3s + 20ms);
    CHECK(found.outcome == outcome::refused);
    REQUIRE(std::ranges::count(found.missing, 0U) == 1);
    std::size_t counted = 0;
    for (std::size_t i = 0; i < all.counters; ++i)
        counted +=
            std::ranges::binary_search(found.missing, all[via].shard_of(all.counter(i))) ? 0U : 1U;
    CHECK(sum_of(found) == counted);
    CHECK(all.net.counts().postponed > 0);
}

TEST_CASE("an erasure reaches an owner that was away for a day") {
    workload all;
    all.fill();
    const std::uint32_t shard = all[0].shard_of("anna");
    const std::size_t away = all.owners(shard)[0];
    const std::size_t via = all.owners(shard)[1];
    REQUIRE(ending(all.write(via, "anna", increment{}, {.copies = 3})) == "done");
    // It also has a write that no other member knows.
    all.net.partition({{away}});
    REQUIRE(ending(all.write(away, "anna", increment{}, {.copies = 1})) == "done");
    all.net.stop(away);
    all.net.heal();
    CHECK(ending(all.await<shards::write_result>(
              [&](auto done) { all[via].erase("anna", {}, done); })) == "done");
    all.net.run_for(is_long() ? 24h : minutes(10) + 10s);
    CHECK(all.count(event_kind::member_replaced) > 0);
    all.restart(away);
    all.run(3s);
    CHECK(all.verdict() == "exact");
    std::size_t tombstones = 0;
    for (std::size_t i = 0; i < 5; ++i) {
        all[i].for_each_space(shard, [&](auto name, const account* its) {
            tombstones += name == "anna" && its == nullptr ? 1U : 0U;
        });
        CHECK(ending(all.write(i, "anna", increment{})) == "refused erased");
        CHECK(ending(all.read(i, "anna")) == "refused erased");
    }
    CHECK(tombstones == 3);
}

TEST_CASE("a 1 MiB command and a 20 MiB space arrive at 10 % loss") {
    const std::size_t most = shards::options::max_command;
    workload all(scaled(5, 3), {.replicas = scaled(3, 2), .shards = scaled(4096, 1)});
    REQUIRE(all.settle());
    const auto owners = all.owners(all[0].shard_of("big"));
    const std::size_t via = all.all_but(owners)[0];
    all.net.set_faults({.loss = 100});
    CHECK(ending(all.write(via, "big", of_size(most + 1, '!'))) == "refused too_large");
    const std::size_t notes = scaled(20, 1);
    const time_point begun = all.net.now();
    shards::write_result last;
    for (std::size_t i = 0; i < notes; ++i) {
        last = all.write(via, "big", of_size(most, static_cast<char>('a' + i)), {.deadline = 5min});
        REQUIRE(ending(last) == "done");
    }
    const time_point written = all.net.now();
    const auto seen = all.read(via, "big", {.deadline = 5min, .after = last.token});
    CHECK(seen.value.value_or(account{}).notes.size() == notes);
    MESSAGE("a write takes ", (written - begun) / 1ms / static_cast<int>(notes), " ms, the read ",
            (all.net.now() - written) / 1ms, " ms; ", all.net.counts().lost, " lost");
    if (is_long()) all.wipe(owners[0]);
    CHECK(all.verdict(10min) == "exact");
    CHECK(all.net.counts().lost > 100);
}

TEST_CASE("with a full disk and 10,000 calls at once, queues keep their caps") {
    shards::options chosen = workload::usual();
    chosen.max_calls = scaled(chosen.max_calls, 41);
    workload all(5, chosen);
    all.fill();
    all.disks[1]->is_full = true;
    const std::size_t calls = scaled(10'000, 100);
    for (std::size_t i = 0; i < calls; ++i) all.begin(0, all.counter(i % all.counters));
    CHECK(all[0].status().open_calls == chosen.max_calls);
    all.net.run_for(0s);
    REQUIRE(all.calls.size() == calls - chosen.max_calls);
    for (const auto& each : all.calls) REQUIRE(ending(each.result) == "refused too_many_calls");
    std::uint64_t queued = 0, unsynced = 0;
    const auto watch = [&] {
        for (std::size_t i = 0; i < 5; ++i) {
            queued = (std::max)(queued, all[i].status().queued_bytes);
            unsynced = (std::max)(unsynced, all[i].status().unsynced_bytes);
        }
        return false;
    };
    all.net.run_until(watch, 30ms, 2ms);
    all.run_until(watch, 6s);
    const std::uint64_t waiting = all[1].status().unsynced_bytes;
    all.run_until(watch, minutes(1));
    MESSAGE(queued, " bytes queued, ", unsynced, " unsynced; ", all.ended(outcome::done), " done, ",
            all.ended(outcome::unknown), " unknown, ", all.ended(outcome::refused), " refused");
    CHECK(queued < 4U << 20U);
    CHECK(unsynced < 16U << 20U);
    CHECK(all[1].status().unsynced_bytes == waiting);
    CHECK(all[1].status().disk_behind);
    CHECK(all.net.engine(1).count(event_kind::store_full) > 0);
    CHECK(all.sum(&counters::pushes_skipped) > 0);
    all.disks[1]->is_full = false;
    CHECK(all.verdict() == "exact");
    CHECK(all.net.engine(1).count(event_kind::store_ready) > 0);
}

} // namespace scenarios_data_test
