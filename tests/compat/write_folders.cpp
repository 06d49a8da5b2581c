// SPDX-License-Identifier: Apache-2.0
// write_folders FOLDER: what killed processes of this release leave behind: a replica, a half-done
// job with two sinks, and a file of locks. It compiles with every release from format 2 on.
#include "folders.hpp"

#include <atomic>
#include <chrono>
#include <csignal>
#include <fstream>
#include <iostream>
#include <optional>
#include <thread>

#include <sys/wait.h>
#include <unistd.h>

namespace {

using namespace compat;
using namespace std::chrono_literals;

void add_task(gossip::replica<desk>& replica, extras::host& host, const char* task, bool dies) {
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
void replica(const path& folder) {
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
void job(const path& folder) {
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
void locks(const path& folder) {
    std::filesystem::create_directories(folder);
    extras::sqlite_cells store((folder / "locks.db").string());
    coordination::lock lock({.name = "report", .id = 1, .ttl = 1s});
    if (!extras::acquire(store, lock, 30s)) return;
    const auto wrote = store.write(lock.fence(), "token", std::to_string(lock.fence().token));
    if (wrote.what == coordination::outcome::done) std::raise(SIGKILL);
}

bool is_killed_in(void (*write)(const path&), const path& folder) {
    std::filesystem::remove_all(folder);
    if (::fork() == 0) {
        write(folder);
        ::_exit(1);
    }
    int status = 0;
    ::wait(&status);
    return WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
}

} // namespace

int main(int argc, char** argv) {
    if (argc != 2) {
        std::cerr << "usage: write_folders FOLDER\n";
        return 2;
    }
    const path to = argv[1];
    const bool is_written = is_killed_in(replica, to / "replica") &&
                            is_killed_in(job, to / "job") && is_killed_in(locks, to / "locks");
    // Made anew by whatever opens the folders.
    for (const char* each :
         {"replica/secret", "job/data/secret", "job/out.db-shm", "locks/locks.db-shm"})
        std::filesystem::remove(to / each);
    return is_written ? 0 : 1;
}
