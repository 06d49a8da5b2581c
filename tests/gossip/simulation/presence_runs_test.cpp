// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Presence under kills, restarts, restores, pauses and partitions; the world checks each step.
#include "../support/presence_world.hpp"
#include "../support/seeds.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <string>
#include <vector>

namespace presence_test {
namespace {

constexpr std::size_t members = 4;

template <class Member>
void write_for(world<Member>& all, gossip::duration length, bool writes) {
    for (; length > 0s; length -= 200ms) {
        const auto i = static_cast<std::size_t>(all.chance.below(members));
        const std::string key(1, static_cast<char>('a' + all.chance.below(5)));
        if (writes && all.net.running(i)) {
            if (all.chance.below(2) == 0)
                all.erase(i, key);
            else
                all.put(i, key);
        }
        all.run(200ms);
    }
}

template <class Member>
void strike(world<Member>& all, const std::vector<std::byte>& snapshot) {
    const auto i = static_cast<std::size_t>(all.chance.below(members));
    const std::size_t next = (i + 1) % members;
    switch (all.chance.below(9)) {
        case 0: return all.net.partition({{i}});
        case 1: return all.net.partition({{i, next}});
        case 2: return all.net.cut(i, next);
        case 3: return all.net.pause(i, all.chance.below(2) == 0 ? 8s : 40s);
        case 4: return all.net.stop(i);
        case 5: return all.restart(i, true);
        case 6: return all.restart(i, false);
        case 7:
            for (std::size_t each = 0; each < members; ++each) all.restart(each, true);
            return;
        default:
            if constexpr (std::same_as<Member, engine>)
                all[i].restore(snapshot, 1000 + all.chance.below(1'000'000));
    }
}

template <class Member>
void play(std::uint64_t seed) {
    INFO("JOINERY_SEED=" << seed);
    world<Member> all(members, seed);
    for (int round = 0; round < 4; ++round) {
        const std::uint32_t loss = all.chance.below(2) == 0 ? 0 : 150; // per mille
        all.net.set_faults({loss, 20, 1ms, 80ms});
        const auto snapshot = all[0].snapshot();
        write_for(all, 4s, true);
        const bool writes = all.chance.below(3) != 0;
        for (auto faults = 1 + all.chance.below(2); faults > 0; --faults) {
            strike(all, snapshot);
            write_for(all, std::array{1s, 10s, 35s}.at(all.chance.below(3)), writes);
        }
        all.net.heal();
    }
    all.net.set_faults({});
    all.run(100s);
    REQUIRE(all.is_exact());

    std::vector<std::size_t> running;
    for (std::size_t i = 0; i < members; ++i)
        if (all.net.running(i)) running.push_back(i);
    if (running.empty()) return;
    const field settled = all[running[0]].state().online;
    all.run(timeout + 5s);
    for (const std::size_t i : running) REQUIRE(all[i].state().online == settled);
    CHECK(settled.value().size() == all.view(running[0]).size());
    std::set<crdt::replica_id> runs;
    for (const auto& each : settled.context().intervals()) CHECK(runs.insert(each.replica).second);
}

} // namespace

TEST_CASE("in whatever order a run's writes arrive, no value goes back and the last ones show") {
    using content = gossip::detail::slot_content<int, std::uint64_t>;
    constexpr crdt::replica_id run{7};
    for (const std::uint64_t seed : gossip_test::seeds(2000)) {
        INFO("JOINERY_SEED=" << seed);
        gossip::random chance(seed);
        std::vector<std::tuple<std::uint64_t, std::uint64_t, content>> writes; // counter, slot
        std::map<std::uint64_t, int> key_in;
        std::map<int, std::uint64_t> held;
        for (std::uint64_t counter = 1; counter <= 200; ++counter) {
            const std::uint64_t slot = chance.below(3);
            const int key = static_cast<int>(chance.below(3));
            if (key_in.contains(slot) && key_in[slot] != key) {
                held.erase(key_in.extract(slot).mapped());
                writes.emplace_back(counter, slot, content());
            } else if (key_in.contains(slot) || !held.contains(key)) {
                held[key_in[slot] = key] = counter;
                writes.emplace_back(counter, slot, std::pair(key, counter));
            }
        }
        gossip::detail::presence_table<int, std::uint64_t> table;
        crdt::causal_context unread;
        table.set_runs({{run, "owner"}}, unread);
        std::map<int, std::uint64_t> shown;
        while (!writes.empty()) {
            const auto next =
                writes.begin() +
                static_cast<std::ptrdiff_t>(chance.below(std::min<std::size_t>(writes.size(), 6)));
            const auto& [counter, slot, what] = *next;
            table.learn({run, counter}, {run, slot}, what);
            writes.erase(next);
            auto before = std::exchange(shown, {});
            for (const auto& each : table.view()) {
                REQUIRE(each.value >= before[each.key]);
                shown[each.key] = each.value;
            }
        }
        REQUIRE(shown == held);
    }
}

TEST_CASE("a long partition heals over slow, lossy links while all members keep writing") {
    for (const std::uint64_t seed : gossip_test::seeds(5)) {
        INFO("JOINERY_SEED=" << seed);
        world<engine> all(members, seed);
        all.net.set_faults({20, 0, 300ms, 400ms});
        for (std::size_t i = 0; i < members; ++i) all.net.lines().bandwidth(i, 20'000, 16'000);
        for (int key = 0; key < 50; ++key) all.put(0, std::to_string(key));
        write_for(all, 10s, true);
        all.net.partition({{0}});
        write_for(all, 2 * timeout, true);
        all.net.heal();
        write_for(all, 40s, true);
        CHECK(all.view(1).list_of("n0").size() >= 50);
        all.run(20s);
        CHECK(all.is_exact());
        CHECK(all.net.counts().lost > 0);
        CHECK(all.net.counts().queued > 0);
    }
}

TEST_CASE("under faults, engines show what the running members hold") {
    for (const std::uint64_t seed : gossip_test::seeds(60)) play<engine>(seed);
}
TEST_CASE("under faults, replicas show what the running members hold") {
    for (const std::uint64_t seed : gossip_test::seeds(60)) play<replica>(seed);
}

} // namespace presence_test
