// SPDX-License-Identifier: Apache-2.0
// What the copies of a space show after each step, with large values and members that die.
// Has generated cases.
#include "../crdt/support/random_steps_causal.hpp"
#include "../gossip/support/seeds.hpp"
#include "board.hpp"

#include <testing/step_oracle.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace each_step_test {

using namespace std::chrono_literals;
namespace shards = joinery::shards;
namespace testing = joinery::testing;

using shard_tests::board;
using shard_tests::board_edit;
using cluster = shard_tests::board_cluster;

void change_board(joinery::gossip::changes<board>& change, std::uint64_t seed) {
    testing::rng random(seed);
    const std::string key = std::to_string(random.below(4));
    const std::size_t size = random.chance(1, 20) ? 70'000 : 3000 * random.below(2);
    const auto assign = [&](auto& value, auto me) {
        return value.assign(me, std::to_string(seed) + std::string(size, '.'));
    };
    change(&board::values, [&](auto& all, auto me) { return all.update(me, key, assign); });
    change(&board::jobs, [&]<class Set>(Set& jobs, auto me) {
        return testing::random_step<Set>{}(jobs, me, random);
    });
}

// Copies take writes in causal order, so value() needs no filter here.
bool has_one_value_for_each_writer(const board& state) {
    return std::ranges::all_of(state.values, [](const auto& entry) {
        return entry.second.value() == entry.second.current();
    });
}

std::size_t any_running(cluster& all, testing::rng& random) {
    std::size_t found = random.below(all.size());
    while (!all.net.running(found)) found = (found + 1) % all.size();
    return found;
}

// An owner dies at a random datagram. It is replaced, or restarts from a torn log.
void lose_owner(cluster& all, testing::rng& random) {
    const std::size_t victim = all.owners(0, any_running(all, random)).front();
    if (!all.net.running(victim)) return;
    all.net.stop_after(victim, random.below(20));
    REQUIRE(all.net.run_until([&] { return !all.net.running(victim); }, 60s));
    if (victim != 0 && random.chance(1, 2)) { // new members need a seed
        all[any_running(all, random)].remove(cluster::name(victim));
        all.add();
        return;
    }
    if (auto& writes = all.net.engine(victim).under_way; !writes.empty()) {
        auto& torn = writes.front().second;
        torn.bytes.resize(random.below(torn.bytes.size() + 1));
        if (torn.what == joinery::storage::store_request::kind::append)
            all.disks[victim]->apply(torn);
    }
    all.restart(victim);
}

TEST_CASE("each copy shows only whole commands, in pushes, pulls, handoffs and restarts") {
    std::uint64_t pulls = 0, handoffs = 0, compactions = 0;
    for (const std::uint64_t seed : gossip_test::seeds(8)) {
        INFO("JOINERY_SEED=" << seed);
        testing::rng random(seed);
        testing::step_oracle<board> oracle({.whole_updates = true});
        oracle.require("one value for each writer", has_one_value_for_each_writer);
        board_edit::run = [&](joinery::gossip::changes<board>& change, std::uint64_t number) {
            change_board(change, number);
            oracle.record(change.delta());
        };
        cluster all(4, {.shards = 1, .least_log = 4096}, seed);
        REQUIRE(all.settle());
        all.net.observe([&](std::size_t i, const auto& machine) {
            machine.node.for_each_space(0, [&](std::string_view, const board* its) {
                oracle.look(cluster::name(i), *its);
            });
        });
        all.net.set_faults({50, 50, 1ms, 20ms});
        for (int round = 1; round <= 30; ++round) {
            if (round % 10 == 2) all.net.partition({{any_running(all, random)}});
            if (round % 10 == 7) all.net.heal();
            for (auto burst = 1 + random.below(4); burst > 0; --burst) {
                const shards::write_options how{.copies = random.chance(1, 2) ? 1U : 3U};
                all[any_running(all, random)].write("board", board_edit{random.next()}, how,
                                                    [](const auto&) {});
            }
            if (round % 10 == 9) lose_owner(all, random);
            all.net.run_for(1ms * random.below(1000));
        }
        all.net.set_faults({});
        CHECK(all.settle());
        REQUIRE_MESSAGE(oracle.holds(), oracle.failure());
        CHECK(oracle.steps() > 40);
        pulls += all.sum(&shards::counters::pulls);
        handoffs += all.sum(&shards::counters::handoffs);
        compactions += all.sum(&shards::counters::compactions);
    }
    CHECK(pulls > 0);
    CHECK(handoffs > 0);
    CHECK(compactions > 0);
}

} // namespace each_step_test
