// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../rows.hpp"
#include "job.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

// What epochs and restores cost. The name of each row begins with the kind of its store.
namespace joinery::bench::checkpoints {

inline const std::string latency_row = ": stored to committed, p99, beyond the CAS";
inline const std::string whole_latency_row = ": stored to committed, p99, with the CAS";
inline const std::string submit_row = ": the longest submit, the caller's CPU time";
inline const std::string wall_submit_row = ": the longest submit, wall time";
inline const std::string requests_row = ": requests an epoch and member";
inline const std::string written_row = ": bytes written, over the 1 % changed";
inline const std::string kept_row = ": bytes after 10,000 epochs, over those kept";
inline const std::string restore_time_row = ": restore of 1 GB";
inline const std::string restore_row = ": restore rate of 1 GB, over bare reads";
inline const std::string dropping_row = ": restore rate, over reads that keep nothing";

inline double p99_ms(const std::vector<std::uint64_t>& ns) {
    return static_cast<double>(replicas::percentile(ns, 99)) / 1e6;
}

inline void latency_rows(rows& table, const std::string& kind) {
    const database store(kind);
    std::vector<std::uint64_t> whole, beyond;
    {
        job run(store, frequent);
        run.log.await_epoch(frequent.epochs);
        const auto puts = run.log.all("put"), commits = run.log.all("committed");
        require(puts.size() == worker_count * frequent.epochs && commits.size() == puts.size(),
                "expected an object and a commit for each member and epoch");
        // One epoch is open at a time, so both lists are in the order of the epochs.
        for (std::size_t first = 0; first < puts.size(); first += worker_count) {
            const std::size_t last = first + worker_count - 1;
            const auto swaps = run.log.all("put_head", puts[last].ended, commits[first].ended);
            require(!swaps.empty(), "a commit has not written the head");
            whole.push_back(commits[last].ended - puts[last].ended);
            beyond.push_back(whole.back() - (swaps.back().ended - swaps.back().began));
        }
    }
    restore_seconds(store, frequent);
    table.figure(kind + latency_row, "ms", p99_ms(beyond), {100, 20});
    table.plain(kind + whole_latency_row, "ms", p99_ms(whole));
}

inline void submit_rows(rows& table, const std::string& kind) {
    double cpu = 0, wall = 0;
    for (const workload& load : {frequent, many_groups, gigabyte}) {
        const database store(kind);
        job run(store, load);
        run.log.await_epoch(std::min<std::uint64_t>(load.epochs, 20));
        for (const entry& each : run.log.all("submit")) {
            cpu = std::max(cpu, static_cast<double>(each.value) / 1e6);
            wall = std::max(wall, 1e3 * each.seconds());
        }
    }
    table.figure(kind + submit_row, "ms", cpu, {1, 1});
    table.plain(kind + wall_submit_row, "ms", wall);
}

inline void request_rows(rows& table, const std::string& kind) {
    constexpr std::uint64_t warm = 3, epochs = 10;
    const database store(kind);
    job run(store, each_second);
    // From one epoch's first submit to another's, so that no request lies on the border.
    const auto begin_of = [&](std::uint64_t epoch) {
        return run.log.await("submit", 1, [&](const entry& it) { return it.epoch == epoch; }).began;
    };
    const std::uint64_t from = begin_of(warm), to = begin_of(warm + epochs);
    require(run.log.all("committed", from, to).size() == worker_count * epochs &&
                !run.log.all("erase", from, to).empty(),
            "expected commits of all members, and deletions");
    std::size_t requests = 0;
    for (const char* what : {"get", "get_head", "put", "put_head", "erase", "scan"})
        requests += run.log.all(what, from, to).size();
    table.figure(kind + requests_row, "", static_cast<double>(requests) / (worker_count * epochs),
                 {8, 3});
}

/// Over the second half of the epochs: in the first, compaction has not reached its steady rate.
inline void written_rows(rows& table, const std::string& kind) {
    const database store(kind);
    double written = 0, changed = 0;
    {
        job run(store, sparse);
        const std::uint64_t from = run.log.await_epoch(sparse.epochs / 2).ended;
        run.log.await_epoch(sparse.epochs);
        for (const char* what : {"put", "put_head"})
            for (const entry& each : run.log.all(what, from))
                written += static_cast<double>(each.value);
    }
    restore_seconds(store, sparse);
    for (std::uint64_t epoch = sparse.epochs / 2 + 1; epoch <= sparse.epochs; ++epoch)
        changed += sparse.changed_bytes(epoch);
    table.figure(kind + written_row, "x", written / changed, {3, 1.5});
}

inline void kept_rows(rows& table, const std::string& kind) {
    const database store(kind);
    double stored = 0;
    {
        job run(store, crashing);
        for (std::size_t crashes = 1; crashes <= crashing.epochs / crashing.crash_every;
             ++crashes) {
            const std::uint64_t epoch = crashes * crashing.crash_every;
            run.log.await("committed", 1, [&](const entry& it) { return it.epoch >= epoch; });
            if (run.workers.size() < worker_count + run.log.all("crashed").size())
                run.add_worker(free_addresses(SOCK_DGRAM, 1).front());
        }
        const entry last = run.log.await(
            "committed", 1, [](const entry& it) { return it.epoch == crashing.epochs; });
        require(last.generation >= 100, "only " + std::to_string(last.generation) + " generations");
        for (const auto& [key, size] : store.sizes())
            stored += static_cast<double>(key.size() + size);
    }
    restore_seconds(store, crashing);
    // Two checkpoints are kept. What they have in common counts once.
    const double kept = crashing.state_bytes() + crashing.changed_bytes(crashing.epochs);
    table.figure(kind + kept_row, "x", stored / kept, {2.5, 1.5});
}

/// Five new processes read a fifth of the objects each. `mode` is "keep" or "drop".
inline double read_seconds(const database& store, const std::vector<std::string>& objects,
                           const std::string& mode) {
    replicas::processes readers;
    journal log(readers.folder());
    for (std::size_t reader = 0; reader < worker_count; ++reader) {
        std::vector<std::string> words{program("worker"), mode, store.where()};
        for (std::size_t at = reader; at < objects.size(); at += worker_count)
            words.push_back(objects[at]);
        readers.start(words, log.path);
    }
    double bytes = 0;
    const entry last = log.await("read", worker_count, [](const entry&) { return true; });
    for (const entry& each : log.entries) bytes += static_cast<double>(each.value);
    require(bytes == gigabyte.state_bytes(), "the objects are not the state");
    return seconds_between(std::ranges::min(log.entries, {}, &entry::began).began, last.ended);
}

inline void restore_rows(rows& table, const std::string& kind) {
    const database store(kind);
    job(store, gigabyte).log.await_epoch(gigabyte.epochs);
    std::vector<std::string> objects;
    for (const auto& each : store.sizes())
        if (!each.first.ends_with("/head")) objects.push_back(each.first);
    std::vector<double> ours, keeping, dropping;
    for (int round = 0; round < 3; ++round) {
        dropping.push_back(read_seconds(store, objects, "drop"));
        keeping.push_back(read_seconds(store, objects, "keep"));
        ours.push_back(restore_seconds(store, gigabyte));
    }
    std::printf("  restore %.3g s, bare reads %.3g s\n", median(ours), median(keeping));
    table.plain(kind + restore_time_row, "s", median(ours));
    const std::vector<double> ratios = over(keeping, ours);
    table.figure(kind + restore_row, "x", median(ratios), {0.7, 0.9}, better::more, spread(ratios));
    table.plain(kind + dropping_row, "x", median(over(dropping, ours)), better::more);
}

} // namespace joinery::bench::checkpoints
