// SPDX-License-Identifier: Apache-2.0
#pragma once

// Three workers with 6 GB on RocksDB and S3, through a kill and a join.

#include "../../tests/extras/s3/s3_server.hpp"
#include "../rows.hpp"
#include "job.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <string>

namespace joinery::bench::keyed {

inline const std::string resident_row = "6 GB on S3: a member's peak memory with 2 GB";
inline const std::string whole_resident_row = "6 GB on S3: that through a kill and a join";
inline const std::string kill_row = "6 GB on S3: no commit after a kill";
inline const std::string join_row = "6 GB on S3: no commit at a join";

/// Waits for the next generation's first commit, and tells what its restores have loaded.
inline entry await_generation(job& run, const entry& before) {
    const auto is_later = [&](const entry& it) { return it.generation > before.generation; };
    const entry first = run.await("committed", 1, is_later).front();
    for (const entry& each : run.log.all("restored", before.ended))
        std::printf("  generation %zu: a member has loaded %.0f MB\n",
                    static_cast<std::size_t>(each.generation),
                    static_cast<double>(each.value) / 1e6);
    return first;
}

inline double peak_megabytes(const job& run) {
    return static_cast<double>(std::ranges::max(run.log.all("peak"), {}, &entry::value).value) /
           1e6;
}

inline bool has_logged(const job& run, const std::string& event) {
    std::ifstream file(run.log.path);
    for (std::string line; std::getline(file, line);)
        if (line.find(event) != std::string::npos) return true;
    return false;
}

inline void large_rows(rows& table) {
    constexpr std::uint64_t steady_epochs = 20;
    if (extras_test::s3_server::program().empty()) return;
    const extras_test::s3_server server;
    job run("large", server.url(), 3);
    const entry filled = run.await_commit(six_gigabytes.filling_epochs + steady_epochs);
    table.figure(resident_row, "MB", peak_megabytes(run), {600, 400});

    const std::uint64_t killed = replicas::ns_of();
    run.workers.kill(0);
    const entry recovered = await_generation(run, filled);
    table.plain(kill_row, "s", seconds_between(killed, recovered.ended));

    // Its seed is dead, so the new worker finds the others through the head.
    const entry steady = run.await_commit(recovered.epoch + steady_epochs);
    run.add_worker(replicas::free_ports(SOCK_DGRAM, 1).front());
    const entry joined = await_generation(run, steady);
    const entry last = run.await_commit(joined.epoch - 1);
    table.plain(join_row, "s", seconds_between(last.ended, joined.ended));

    run.await_commit(joined.epoch + steady_epochs);
    run.verify(six_gigabytes, 1);
    require(has_logged(run, "restore_progress"), "no restore has logged its progress");
    table.figure(whole_resident_row, "MB", peak_megabytes(run), {600, 400});
}

} // namespace joinery::bench::keyed
