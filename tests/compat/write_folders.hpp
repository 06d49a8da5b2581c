// SPDX-License-Identifier: Apache-2.0
#pragma once

// What killed processes leave behind: a replica, a half-done job with two sinks, and a file of
// locks. It compiles with every release from 0.2 on.

#include "folders.hpp"
#include "killed.hpp"

#include <atomic>
#include <chrono>
#include <csignal>
#include <fstream>
#include <optional>
#include <thread>

namespace compat::folders_writer {

using namespace std::chrono_literals;

inline void add_task(gossip::replica<desk>& replica, extras::host& host, const char* task,
                     bool dies) {
    replica.update(&desk::notes, [&](auto& t, auto me) { return t.insert(me, t.size(), task); });
    replica.update(&desk::tasks, [&](auto& l, auto me) { return l.insert(me, l.size(), task); });
    const auto last =
        replica.update(&desk::visits, [](auto& n, auto me) { return n.increment(me); });
    host.run(replica, [&] {
        if (!replica.acknowledged(last, gossip::by::here)) return false;
        if (dies) std::raise(SIGKILL);
        return true;
    });
}

/// One task from a life that ended cleanly, and one that only the log has.
inline void replica(const path& folder) {
    for (const bool dies : {false, true}) {
        extras::host host(alone_in(folder));
        gossip::replica<desk> own(host.identity());
        add_task(own, host, dies ? "sweep" : "dust", dies);
    }
}

/// Gives 40 lines, and 10 more once those are in the sinks.
struct paced : extras::files {
    using files::files;
    std::optional<stream::record> poll(std::uint32_t p) {
        const auto next = files::poll(p);
        if (!next || next->offset < *limit) return next;
        seek(p, next->offset);
        return std::nullopt;
    }
    bool ended(std::uint32_t) const { return false; }
    const std::atomic<std::uint64_t>* limit = nullptr;
};

/// Dies between its sinks: the files have 50 lines, the database 40.
inline void job(const path& folder) {
    std::filesystem::create_directories(folder);
    std::ofstream text(folder / "input");
    for (std::uint64_t bytes = 0; bytes < input_bytes; bytes += 4) text << "a\nb\n";
    text.close();
    std::atomic<std::uint64_t> limit = 80;
    paced input(folder / "input", {.partitions = 1});
    input.limit = &limit;
    sinks out(folder);
    extras::host host(alone_in(folder / "data"));
    stream::worker<tally> worker(host.identity(), job_options());
    host.run(worker, input, [&](const step& next) {
        out.to_files(next);
        if (next.key.at.offset > 80) std::raise(SIGKILL);
        out.to_rows(next);
        if (next.key.at.offset < 70) return;
        std::this_thread::sleep_for(2s); // progress is saved once a second
        limit = 100;
    });
}

/// Dies while it holds a lock, under which it has written its token.
inline void locks(const path& folder) {
    std::filesystem::create_directories(folder);
    extras::sqlite_lock_store store((folder / "locks.db").string());
    coordination::lock lock({.name = "report", .id = 1, .ttl = 1s});
    if (!extras::acquire(store, lock, 30s)) return;
    const auto wrote = store.write(lock.fence(), "token", std::to_string(lock.fence().token));
    if (wrote.what == coordination::outcome::done) std::raise(SIGKILL);
}

inline void write(const path& to) {
    run_until_killed(replica, to / "replica");
    run_until_killed(job, to / "job");
    run_until_killed(locks, to / "locks");
    // Made anew by whatever opens the folders.
    for (const char* each :
         {"replica/secret", "job/data/secret", "job/out.db-shm", "locks/locks.db-shm"})
        std::filesystem::remove(to / each);
}

} // namespace compat::folders_writer
