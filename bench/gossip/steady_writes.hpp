// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/gossip/support/steady_load.hpp"
#include "../rows.hpp"

#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>

// Partitions of simulated replicas whose writers never stop. Each row is the worst of three seeds.
namespace joinery::bench::steady_writes {

using namespace std::chrono_literals;
using steady_load::workload;

struct state {
    using map = crdt::or_map<std::string, crdt::mv_register<std::string>>;
    BOOST_HANA_DEFINE_STRUCT(state, (map, values));
    bool operator==(const state&) const = default;
};

inline constexpr std::uint64_t seeds = 3;
inline const workload slow_link{
    .keys = 600, .value_bytes = 1000, .rate = 150, .uplink = 200'000};
inline const workload capped{
    .keys = 3000, .value_bytes = 1000, .rate = 850, .one_way = 1ms, .bulk_bytes = 200'000};

inline steady_load::recovery worst_recovery(workload load) {
    steady_load::recovery worst;
    for (load.seed = 1; load.seed <= seeds; ++load.seed) {
        const auto run = steady_load::recover_from_partition<state>(load, 90);
        std::printf("  %zu writes a second, %.0f kB/s, delay %.2f s: restored after %.0f s, "
                    "the partition's writes everywhere after %.0f s\n",
                    load.rate, run.bytes_a_second / 1000, run.old_delay, run.delay_restored,
                    run.writes_arrived);
        worst.delay_restored = std::max(worst.delay_restored, run.delay_restored);
        worst.writes_arrived = std::max(worst.writes_arrived, run.writes_arrived);
    }
    return worst;
}

/// In steps of 0.05. The writes of `slow_link` take 0.55 of it.
inline double highest_load_that_heals() {
    std::size_t healed = 0;
    for (std::size_t percent = 50; percent < 100; healed = percent, percent += 5) {
        workload load = slow_link;
        load.rate = (slow_link.rate * percent + 54) / 55;
        const auto worst = worst_recovery(load);
        if (std::max(worst.delay_restored, worst.writes_arrived) > 60) break;
    }
    return static_cast<double>(healed) / 100;
}

inline double seconds_to_acknowledge() {
    workload load{.value_bytes = 1000, .rate = 450, .one_way = 10ms};
    double worst = 0;
    for (load.seed = 1; load.seed <= seeds; ++load.seed)
        worst = std::max(worst, steady_load::acknowledge_after_partition<state>(load, 40s).seconds);
    return worst;
}

inline double seconds_until_alone() {
    double worst = 0;
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        steady_load::cluster<state> all({.keys = 0, .seed = seed});
        all.add(27);
        all.run(30s);
        all.net.partition({{0}});
        worst = std::max(worst, all.seconds_until([&] { return all[0].live_count() == 0; }, 600s));
    }
    return worst;
}

inline void all(rows& into) {
    const std::string link = "busy partition, delay restored, at 0.55 of the link",
                      cap = "busy partition, delay restored, at 0.62 of bulk_bytes",
                      highest = "busy partition, highest load that heals in a minute",
                      acknowledged = "busy partition, a new write acknowledged",
                      alone = "one of 30 that is cut off sees only itself";
    into.section({link}, [&](rows&) {
        into.figure(link, "s", worst_recovery(slow_link).delay_restored, {30, 10});
    });
    into.section({cap}, [&](rows&) {
        into.figure(cap, "s", worst_recovery(capped).delay_restored, {30, 10});
    });
    into.section({highest}, [&](rows&) {
        into.figure(highest, "", highest_load_that_heals(), {0.7, 0.9}, better::more);
    });
    into.section({acknowledged}, [&](rows&) {
        into.figure(acknowledged, "s", seconds_to_acknowledge(), {3, 1});
    });
    into.section({alone}, [&](rows&) { into.figure(alone, "s", seconds_until_alone(), {60, 15}); });
}

} // namespace joinery::bench::steady_writes
