// SPDX-License-Identifier: Apache-2.0
// Interleavings that random schedules seldom reach.
#include "cluster.hpp"
#include "ledgers.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace shard_races_test {

using namespace ledgers;
using namespace std::chrono_literals;

TEST_CASE("two members that restart together with different tables agree again") {
    for (std::uint64_t seed = 1; seed <= 8; ++seed) {
        CAPTURE(seed);
        shard_tests::cluster<ledger_node> all(2, {.replicas = 1, .shards = 1}, seed);
        REQUIRE(all.settle());
        all.net.partition({{0}, {1}});
        for (std::size_t i = 0; i < 2; ++i)
            core_of(all[i]).table.assign("gone" + std::to_string(i), std::nullopt);
        all.net.run_for(300ms);
        all.net.stop(1);
        all.net.heal();
        for (std::size_t i = 0; i < 2; ++i) {
            all.restart(i);
            all[i].drain();
            all[i].cancel_drain(all.name(i));
        }
        // Without loss, a repair is over before both have begun to catch up.
        all.net.set_faults({.loss = 300, .delay_max = 150ms});
        all.net.run_for(2s);
        all.net.set_faults({});
        const auto root = [&](std::size_t i) { return core_of(all[i]).table.replica.root(); };
        // Sooner than a comparison that is stuck gives up.
        CHECK(all.net.run_until([&] { return root(0) == root(1); }, 8s));
    }
}

TEST_CASE("a handoff goes on when the owner has closed the channel unnoticed") {
    shard_tests::cluster<ledger_node> all(2, {.replicas = 1, .shards = 1});
    REQUIRE(all.write(0, "a", post{0, 1, true}, {.deadline = 1min}).outcome ==
            shards::outcome::done);
    REQUIRE(all.settle());
    const std::size_t from = all.owners(0).at(0), to = 1 - from;
    all.disks[to]->is_stalled = true; // so that the confirmation waits
    all[from].drain();
    all.net.run_for(1500ms);
    all.net.partition({{from}, {to}});
    detail::node_core_impl& owner = core_of(all[to]);
    owner.peers.channels.close(owner.peers[1].id.value_or(crdt::replica_id{}));
    owner.wake();
    all.net.run_for(50ms);
    all.net.heal();
    all.disks[to]->is_stalled = false;
    CHECK(all.net.run_until([&] { return all[from].drained(); }, 10s));
}

TEST_CASE("the empty write that shortens a token is taken only with all that it covers") {
    shard_tests::cluster<ledger_node> all(2, {.replicas = 2, .shards = 1});
    REQUIRE(all.settle());
    const std::size_t first = all.owners(0).at(0);
    detail::node_core_impl& its = core_of(all[first]);
    its.peers[1].busy_until = detail::never; // so that it misses the pushes
    for (std::uint32_t note = 1; note <= shards::token::max_dots + 1; ++note) {
        its.store[0].id = {};
        REQUIRE(all.write(first, "a", post{0, note, false}, {.copies = 1}).outcome ==
                shards::outcome::done);
    }
    its.peers[1].busy_until = detail::origin;
    its.store[0].find("a")->head.reset(); // as after a restart
    const shards::token token = all.read(first, "a").token;
    all.net.run_for(50ms);
    all.net.stop(first);
    CHECK(all.read(1 - first, "a", {.after = token}).reason == shards::reason::behind_token);
}

} // namespace shard_races_test
