// SPDX-License-Identifier: Apache-2.0
#pragma once

// The rows of clusters without I/O.

#include "../measure.hpp"
#include "../memory.hpp"
#include "../rows.hpp"
#include "bare.hpp"
#include "simulated.hpp"

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

namespace joinery::bench::sharded {

inline const std::string memory_row = "memory of a space, over the bare map";
inline const std::string one_row = "CPU of a write, k = 1, over a bare loop";
inline const std::string three_row = "CPU of a write, k = 3, over a bare loop";
inline const std::string replicas_row = "CPU of a write, k = 3, over three replicas";
inline const std::string idle_row = "idle traffic, over one replica";
inline const std::string join_row = "bytes moved when a sixth member joins, over its share";
inline const std::string heal_row = "100 simulated members equal after a heal";

inline void memory(rows& into) {
    const workload load;
    const auto bytes_of_cart = [&](auto make) {
        const std::size_t all = resident_bytes([&] {
            auto side = make();
            side->write(5 * load.carts);
            return side;
        });
        replicas::require(all != 0, "the writes have failed");
        return static_cast<double>(all) / static_cast<double>(load.carts);
    };
    std::vector<double> ours, bare;
    for (int round = 0; round < long_round_count; ++round) {
        ours.push_back(bytes_of_cart([&] { return simulate_shards(1, 1, load); }));
        bare.push_back(bytes_of_cart([&] { return std::make_unique<bare_map>(load); }));
    }
    std::printf("  Joinery %.0f B a cart, the bare map %.0f B\n", median(ours), median(bare));
    const std::vector<double> ratios = over(ours, bare);
    into.figure(memory_row, "x", median(ratios), {1.3, 1.1}, better::less, spread(ratios));
}

inline void cpu_of_write(rows& into) {
    const workload load;
    const auto round = [&](const std::string& row, auto& side, timing& its, std::uint64_t writes) {
        if (!row.empty() && !into.wanted(row)) return;
        if (its.rounds.empty()) side.write(load.carts);
        const double began = thread_ns();
        side.write(writes);
        its.rounds.push_back((thread_ns() - began) / static_cast<double>(writes));
    };
    bare_map bare(load);
    const auto one = simulate_shards(1, 1, load), five = simulate_shards(5, 3, load);
    const auto full = simulate_replicas(3, load);
    timing loop{"bare loop", {}}, k1{"k = 1", {}}, k3{"k = 3", {}}, all{"three replicas", {}};
    for (int left = round_count; left > 0; --left) {
        round({}, bare, loop, load.carts);
        round(one_row, *one, k1, load.carts);
        round(into.wanted(three_row) ? three_row : replicas_row, *five, k3, load.carts);
        round(replicas_row, *full, all, load.carts / 4);
    }
    replicas::require(bare.is_exact() && one->is_exact() && five->is_exact() && full->is_exact(),
                      "a side has other carts than were written");
    into.times(one_row, k1, loop, {3, 2});
    into.times(three_row, k3, loop, {8, 4});
    into.times(replicas_row, k3, all, {1.0 / 3, 1.0 / 7});
}

/// The hour after the last write, which has a scrub of every shard.
inline void idle_traffic(rows& into) {
    const workload load{.carts = 10'000};
    const auto bytes_a_second = [&](simulated& side) {
        side.write(load.carts);
        side.run_for(std::chrono::minutes(1));
        const std::uint64_t before = side.bytes_sent();
        side.run_for(std::chrono::hours(1));
        replicas::require(side.is_exact(), "a side has other carts than were written");
        return static_cast<double>(side.bytes_sent() - before) / 3600 / 5;
    };
    const double ours = bytes_a_second(*simulate_shards(5, 3, load));
    const double other = bytes_a_second(*simulate_replicas(5, load));
    std::printf("  a member sends %.0f B a second, a replica %.0f B\n", ours, other);
    into.figure(idle_row, "x", ours / other, {1.5, 1.1});
}

inline double seconds_until_exact(simulated_shards& all) {
    int seconds = 0;
    for (; !all.is_settled() || !all.is_exact(); ++seconds) {
        replicas::require(seconds < 300, "the members stay different");
        all.run_for(std::chrono::seconds(1));
    }
    return seconds;
}

inline void join(rows& into) {
    const workload load;
    const auto all = simulate_shards(5, 3, load);
    all->write(5 * load.carts);
    all->run_for(std::chrono::seconds(10));
    const std::uint64_t before = all->bytes_sent();
    all->add_member();
    seconds_until_exact(*all);
    all->run_for(std::chrono::seconds(5)); // the last reports
    const auto moved = static_cast<double>(all->bytes_sent() - before);
    const auto share = static_cast<double>(all->bytes_held(5));
    std::printf("  %.1f MB in all datagrams, %.1f MB of names and carts\n", moved / 1e6,
                share / 1e6);
    into.figure(join_row, "x", moved / share, {1.3, 1.1});
}

inline void heal(rows& into) {
    const workload load{.carts = 10'000};
    const auto all = simulate_shards(100, 3, load);
    all->write(load.carts);
    all->split_at(50);
    all->run_for(std::chrono::minutes(1));
    all->write(2 * load.carts);
    replicas::require(!all->is_exact(), "the split has no effect");
    all->split_at(0);
    into.figure(heal_row, "s", seconds_until_exact(*all), {60, 20});
}

} // namespace joinery::bench::sharded
