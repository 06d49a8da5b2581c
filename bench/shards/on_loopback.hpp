// SPDX-License-Identifier: Apache-2.0
#pragma once

// The rows of real processes.

#include "../measure.hpp"
#include "../rows.hpp"
#include "bare.hpp"
#include "cluster.hpp"
#include "redis_cluster.hpp"
#include "valkey_client.hpp"

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace joinery::bench::sharded {

inline const std::string redis_row = "writes a second, 5 processes, over Redis Cluster";
inline const std::string rate_row = "writes a second, 5 processes";
inline const std::string one_disk_row = "the same with copies = 1, over Redis Cluster";
inline const std::string valkey_row = "routed writes a CPU second, over Valkey with two disks";
inline const std::string valkey_wall_row = "routed writes a second, over Valkey with two disks";
inline const std::string unrouted_row = "unrouted writes a CPU second, over Valkey with two disks";
inline const std::string pipelined_row =
    "routed writes a CPU second, over Valkey in pipelines of 256";
inline const std::string mixed_row = "half reads, half writes: operations a second";
inline const std::string mixed_cpu_row = "half reads, half writes: CPU of an operation";
inline const std::string lag_row = "lag at half that load, p99";
inline const std::string reported_row = "lag at half that load as lags() reports it, p99";
inline const std::string read_row = "median latency of a read";
inline const std::string write_row = "median latency of a write, copies = 1, beyond one sync";
inline const std::string majority_row = "median latency of a write, majority, beyond two syncs";
inline const std::string sync_row = "median latency of a sync";
inline const std::string routing_row = "latency that routing adds to a read, over a UDP round trip";
inline const std::string kill_row = "from a kill until that member's shards take writes";
inline const std::string members_row = "CPU of an operation on 16 members, over 4";
inline const std::string routed_row = members_row + ", routed";
inline const std::string copysets_row = members_row + ", copysets";
inline const std::string routed_copysets_row = members_row + ", routed, copysets";
inline const std::string spaces_row = "CPU of an operation with ten times the spaces";

/// Nanoseconds an operation, by the clock and in CPU time of all processes.
struct costs {
    explicit costs(const std::string& name) : wall{name, {}}, cpu{name + ", CPU", {}} {}

    void add_round(cluster& of, const job& what) {
        const double used = of.servers.cpu_ns();
        const std::uint64_t began = replicas::ns_of();
        of.run(what);
        const auto count = static_cast<double>(what.count);
        wall.rounds.push_back(static_cast<double>(replicas::ns_of() - began) / count);
        cpu.rounds.push_back((of.servers.cpu_ns() - used) / count);
        of.check();
    }

    timing wall, cpu;
};

inline void beside_redis(rows& into) {
    constexpr std::uint64_t count = 300'000;
    const workload load;
    cluster ours(5, load);
    redis_cluster theirs(load);
    ours.fill();
    theirs.write(load.carts);
    theirs.catch_up();
    costs majority("Joinery"), one_disk("Joinery, copies = 1"), redis("Redis");
    for (int left = round_count; left > 0; --left) {
        majority.add_round(ours, {.count = count, .open = 768});
        one_disk.add_round(ours, {.count = count, .open = 768, .copies = 1});
        const double used = theirs.servers.cpu_ns();
        redis.wall.rounds.push_back(theirs.write(count) * 1e9 / count);
        theirs.catch_up();
        redis.cpu.rounds.push_back((theirs.servers.cpu_ns() - used) / count);
    }
    std::printf("  CPU of a write: Joinery with its clients %.0f ns, Redis without %.0f ns\n",
                majority.cpu.ns(), redis.cpu.ns());
    into.plain(rate_row, "/s", 1e9 / majority.wall.ns(), better::more);
    into.faster(redis_row, redis.wall, majority.wall, {0.7, 1});
    into.faster(one_disk_row, redis.wall, one_disk.wall, {0.7, 1}); // Redis waits for no replica
}

/// Both sides wait for two disks, and their CPU time includes the clients.
inline void beside_valkey(rows& into) {
    constexpr std::uint64_t count = 100'000;
    const workload load;
    redis_cluster theirs(load, JOINERY_VALKEY "/valkey");
    valkey_client client(theirs, load);
    cluster routed(5, load, {.has_router = true}), unrouted(5, load);
    routed.fill();
    unrouted.fill();
    client.write(load.carts, 256);
    costs of_routed("Joinery, routed"), of_unrouted("Joinery, unrouted");
    costs valkey("Valkey"), pipelined("Valkey in pipelines of 256");
    const auto add_round = [&](costs& to, std::size_t depth) {
        const auto [wall_ns, cpu_ns] = client.write(count, depth);
        to.wall.rounds.push_back(wall_ns / count);
        to.cpu.rounds.push_back(cpu_ns / count);
    };
    for (int left = round_count; left > 0; --left) {
        of_routed.add_round(routed, {.count = count, .open = 768});
        add_round(valkey, 16);
        of_unrouted.add_round(unrouted, {.count = count, .open = 768});
        add_round(pipelined, 256);
    }
    client.check();
    into.faster(valkey_row, valkey.cpu, of_routed.cpu, {0.9, 1.5});
    into.plain(valkey_wall_row, "x", median(over(valkey.wall.rounds, of_routed.wall.rounds)),
               better::more);
    into.plain(unrouted_row, "x", median(over(valkey.cpu.rounds, of_unrouted.cpu.rounds)),
               better::more);
    into.plain(pipelined_row, "x", median(over(pipelined.cpu.rounds, of_routed.cpu.rounds)),
               better::more);
}

/// A write with `copies = 3` ends once all owners have stored it, which bounds its lag.
inline void mixed(rows& into) {
    cluster all(5, {});
    all.fill();
    costs each("Joinery");
    for (int left = round_count; left > 0; --left)
        each.add_round(all, {.count = 200'000, .open = 768, .reads = 50});
    const double rate = 1e9 / each.wall.ns();
    std::printf("  on %u cores; the bar is for five\n", std::thread::hardware_concurrency());
    into.figure(mixed_row, "/s", rate, {100'000, 200'000}, better::more, spread(each.wall.rounds));
    into.plain(mixed_cpu_row, "us", each.cpu.ns() / 1e3);
    const auto half = static_cast<std::uint64_t>(rate / 2);
    const outcome paced =
        all.run({.count = 6 * half, .open = 5 * 4096, .reads = 50, .copies = 3, .rate = half});
    all.check();
    std::printf("  %llu pushes were skipped\n",
                static_cast<unsigned long long>(all.sum_of("skipped")));
    into.figure(lag_row, "s", paced.p99 / 1e9, {1, 0.1});
    into.plain(reported_row, "s", paced.reported_lag / 1e9);
}

/// One call at a time; all but the local reads are routed to another member.
inline void latency(rows& into) {
    cluster all(5, {});
    all.fill();
    timing local{"local", {}}, read{"read", {}}, added{"routing", {}}, trip{"round trip", {}};
    timing sync{"sync", {}}, write{"write", {}}, majority{"majority", {}};
    for (int left = round_count; left > 0; --left) {
        all.aim(0, 0);
        local.rounds.push_back(all.run({.count = 2000, .reads = 100}, 1).median);
        all.aim(0, 1);
        read.rounds.push_back(all.run({.count = 2000, .reads = 100}, 1).median);
        added.rounds.push_back(read.rounds.back() - local.rounds.back());
        trip.rounds.push_back(round_trip_ns());
        write.rounds.push_back(all.run({.count = 200, .copies = 1}, 1).median);
        majority.rounds.push_back(all.run({.count = 200}, 1).median);
        sync.rounds.push_back(sync_ns(all.servers.folder()));
    }
    all.check();
    for (const timing* each : {&local, &sync, &write, &majority})
        std::printf("  %s %.3f ms\n", each->name.c_str(), each->ns() / 1e6);
    into.figure(read_row, "ms", read.ns() / 1e6, {1, 0.1}, better::less, spread(read.rounds));
    into.figure(write_row, "ms", (write.ns() - sync.ns()) / 1e6, {1, 0.2});
    into.figure(majority_row, "ms", (majority.ns() - 2 * sync.ns()) / 1e6, {1, 0.4});
    into.plain(sync_row, "ms", sync.ns() / 1e6);
    into.times(routing_row, added, trip, {2, 1.5});
}

/// Each survivor writes to each of those shards, from the instant of the kill until that is done.
inline void after_kill(rows& into) {
    std::vector<double> seconds;
    for (int left = round_count; left > 0; --left) {
        cluster all(5, {});
        std::uint64_t shards = 0;
        for (std::size_t survivor = 0; survivor < 4; ++survivor) shards += all.aim(survivor, 4);
        const job each_shard{.count = shards, .open = shards};
        all.run(each_shard, 4);
        all.check();
        all.run(each_shard, 4); // so the member has just been heard
        const std::uint64_t began = replicas::ns_of();
        all.servers.kill(4);
        const outcome ended = all.run(each_shard, 4);
        seconds.push_back(static_cast<double>(replicas::ns_of() - began) / 1e9);
        replicas::require(ended.failed <= static_cast<double>(shards), "a write failed twice");
    }
    into.figure(kill_row, "s", median(seconds), {2, 1}, better::less, spread(seconds));
}

/// Half reads and half writes, with 154 open calls a member.
inline void compare(rows& into, const std::string& row, cluster&& large, cluster&& small,
                    std::optional<aim> to) {
    costs of_large("large"), of_small("small");
    const auto load = [](const cluster& of) {
        return job{.count = 100'000, .open = 154 * of.members(), .reads = 50};
    };
    large.fill();
    small.fill();
    for (int left = round_count; left > 0; --left) {
        of_large.add_round(large, load(large));
        of_small.add_round(small, load(small));
    }
    if (to) return into.times(row, of_large.cpu, of_small.cpu, *to);
    std::printf("  large %.0f ns, small %.0f ns\n", of_large.cpu.ns(), of_small.cpu.ns());
    into.plain(row, "x", median(over(of_large.cpu.rounds, of_small.cpu.rounds)));
}
inline void more_members(rows& into) {
    const auto measure = [&](const std::string& row, topology its, std::optional<aim> to) {
        if (into.wanted(row)) compare(into, row, cluster(16, {}, its), cluster(4, {}, its), to);
    };
    measure(routed_copysets_row, {.has_router = true, .has_copysets = true}, aim{1.3, 1.1});
    measure(routed_row, {.has_router = true}, std::nullopt);
    measure(copysets_row, {.has_copysets = true}, std::nullopt);
    measure(members_row, {}, aim{1.3, 1.1});
}
/// With one item, which each write adds again, the carts of both have the same size.
inline void more_spaces(rows& into) {
    compare(into, spaces_row, cluster(5, {300'000, 1}), cluster(5, {30'000, 1}), aim{1.5, 1.2});
}

} // namespace joinery::bench::sharded
