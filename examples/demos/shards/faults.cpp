// SPDX-License-Identifier: Apache-2.0
// Runs clusters of five processes under random faults, and has their histories checked.
#include "nemesis.hpp"

#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstdio>
#include <filesystem>
#include <list>
#include <map>
#include <poll.h>
#include <string>
#include <sys/resource.h>
#include <vector>

namespace {

using namespace sharded;
using sums = std::map<std::string, std::uint64_t>;

constexpr const char* usage =
    "usage: shards_faults [option...]\n"
    "  --seed S      decides the faults and the calls of the first run (default 1)\n"
    "  --runs N      runs with the seeds from S on (default 1)\n"
    "  --jobs J      runs at a time (default 4)\n"
    "  --seconds S   of faults in a run (default 8)\n"
    "  --member FILE another build of shards_member\n"
    "  --keep        keep history, disks and logs also of the runs that pass\n";

struct options {
    std::uint64_t seed = 1, runs = 1, jobs = 4, seconds = 8;
    std::string member = cluster::built_program("shards_member");
    bool keep = false;
    bool is_child = false; // plays one run, and writes its sums
};

options parse_options(cluster::arguments words) {
    options read;
    while (words.more()) {
        const std::string word = words.next();
        if (word == "--seed")
            read.seed = words.number(UINT32_MAX);
        else if (word == "--runs")
            read.runs = words.number(1'000'000);
        else if (word == "--jobs")
            read.jobs = words.number(256);
        else if (word == "--seconds")
            read.seconds = words.number(3600);
        else if (word == "--member")
            read.member = words.value();
        else if (word == "--keep")
            read.keep = true;
        else if (word == "--child")
            read.is_child = true;
        else
            throw cluster::failure("unknown option " + word + "; see --help");
    }
    if (read.runs == 0 || read.jobs == 0 || read.seconds < 3)
        throw cluster::failure("--runs and --jobs need at least 1, and --seconds 3");
    if (::access(read.member.c_str(), X_OK) != 0)
        throw cluster::system_failure("cannot run " + read.member);
    return read;
}

void print_sums(const char* group, const sums& all) {
    for (const auto& [key, sum] : all) std::printf("+%" PRIu64 " %s %s\n", sum, group, key.c_str());
}

// Prints what is wrong. The small limits make members unlist each other, scrub and compact.
bool play(const options& given, const std::string& directory) {
    const bool may_erase = given.seed % 3 == 0;
    trial run({given.member, "--shards", "16", "--scrub-every", "8", "--least-log", "8192",
               "--replace-after", given.seed % 2 == 0 ? "2" : "600"},
              directory,
              {.seed = given.seed,
               .spaces = 40,
               .calls_per_second = 80,
               .deadline_ms = 2500,
               .least_copies = may_erase ? 2U : 1U,
               .partial_percent = 50,
               .has_sessions = true});
    nemesis faults(run, given.seed, static_cast<int>(given.seconds) * 1000, may_erase);
    bool is_right = true;
    const auto object = [&](const std::string& line) {
        std::puts(line.c_str());
        is_right = false;
    };
    run.until_in_place();
    run.is_loaded = true;
    run.wait(700);
    faults.play();
    try {
        run.settle();
    } catch (const misbehaviour& wrong) {
        object(wrong.what()); // the checker may say more
    }
    const verdict checked = run.judge();
    for (const std::string& line : checked.lines)
        if (!line.starts_with("  ok")) object(line);
    for (const std::string each : {"mismatch", "malformed"})
        if (run.hits[each] != 0) object("  FAILED  the members have counted: " + each);
    if (std::ranges::none_of(faults.times, [&](auto& each) { return run.hits[each.first] != 0; }))
        object("  FAILED  no fault has hit anything");
    print_sums("times", faults.times);
    print_sums("hits", run.hits);
    print_sums("ended", run.calls.ended);
    return is_right && checked.is_right;
}

bool play_one(const options& given) {
    const cluster::run_directory directory("shards-" + std::to_string(given.seed), false);
    bool is_right = false;
    try {
        is_right = play(given, directory.path());
    } catch (const misbehaviour& wrong) {
        if (is_interrupted == 0) std::puts(wrong.what());
    }
    if (is_interrupted == 0 && (!is_right || given.keep)) {
        std::filesystem::rename(directory.path(), directory.path() + "-kept");
        std::printf("  history, disks and logs: %s-kept\n", directory.path().c_str());
    }
    return is_right;
}

void print_report(sums& all) {
    static constexpr std::array<std::array<const char*, 2>, 12> faults{
        {{"partition", "datagrams dropped"},
         {"one-way", "datagrams dropped"},
         {"flapping", "datagrams dropped"},
         {"loss", "datagrams dropped"},
         {"delay", "datagrams delayed"},
         {"rate-limit", "datagrams queued or dropped"},
         {"cascade", "calls open at a killed member"},
         {"blackout", "calls open at a killed member"},
         {"disk-loss", "calls open at a killed member"},
         {"pause", "calls held up"},
         {"clock", "datagrams sent by a wrong clock"},
         {"slow-disk", "disk writes held back"}}};
    std::printf("\n%-12s %8s %10s\n", "fault", "times", "hits");
    for (const auto& [name, unit] : faults)
        std::printf("%-12s %8" PRIu64 " %10" PRIu64 " %s\n", name,
                    all[std::string("times ") + name], all[std::string("hits ") + name], unit);
    std::printf("\n%" PRIu64 " drains; the members made %" PRIu64 " handoffs, %" PRIu64
                " pulls and %" PRIu64 " compactions\n",
                all["times drain"], all["hits handoff"], all["hits pull"], all["hits compaction"]);
    std::printf("\n%-12s %8s %10s %10s\n", "call", "done", "refused", "unknown");
    for (const std::string verb : {"count", "add", "remove", "clear", "note", "read", "final"})
        std::printf("%-12s %8" PRIu64 " %10" PRIu64 " %10" PRIu64 "\n", verb.c_str(),
                    all["ended " + verb + " done"], all["ended " + verb + " refused"],
                    all["ended " + verb + " unknown"]);
}

double cpu_seconds_of_children() {
    rusage used{};
    ::getrusage(RUSAGE_CHILDREN, &used);
    return static_cast<double>(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
           static_cast<double>(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
}

// A run in a process of its own. Its few lines fit into the pipe.
struct job {
    job(const options& given, std::uint64_t its_seed) : seed(its_seed), process(command(given)) {}
    ~job() {
        process.kill(SIGTERM); // so that it cleans up
        process.wait();
    }

    std::vector<std::string> command(const options& given) const {
        std::vector<std::string> words{cluster::this_program(), "--child", "--member",
                                       given.member};
        words.insert(words.end(),
                     {"--seed", std::to_string(seed), "--seconds", std::to_string(given.seconds)});
        if (given.keep) words.emplace_back("--keep");
        return words;
    }
    // Returns whether it has passed.
    bool report(sums& all) {
        const bool is_right = process.wait() == 0;
        std::printf("seed %" PRIu64 ": %s\n", seed, is_right ? "ok" : "FAILED");
        while (const auto line = process.read_line())
            if (line->starts_with('+'))
                all[line->substr(line->find(' ') + 1)] += std::stoull(*line);
            else
                std::puts(line->c_str());
        std::fflush(stdout);
        return is_right;
    }

    std::uint64_t seed;
    cluster::child_process process;
};

bool play_all(const options& given) {
    std::list<job> running;
    sums all;
    std::uint64_t started = 0, passed = 0;
    while (started < given.runs || !running.empty()) {
        if (started < given.runs && running.size() < given.jobs)
            running.emplace_back(given, given.seed + started++);
        ::poll(nullptr, 0, 100);
        if (is_interrupted != 0) throw cluster::failure("interrupted");
        running.remove_if([&](job& each) {
            if (!each.process.status()) return false;
            passed += each.report(all) ? 1U : 0U;
            return true;
        });
    }
    print_report(all);
    std::printf("\n%" PRIu64 " of %" PRIu64 " runs passed, at %.1f s of CPU each\n", passed,
                given.runs, cpu_seconds_of_children() / static_cast<double>(given.runs));
    return passed == given.runs;
}

} // namespace

int main(int argc, char** argv) {
    catch_signals();
    if (argc > 1 && std::string_view(argv[1]) == "--help") {
        std::fputs(usage, stdout);
        return 0;
    }
    try {
        const options given = parse_options(cluster::arguments(argc, argv));
        return (given.is_child ? play_one(given) : play_all(given)) ? 0 : 1;
    } catch (const std::exception& error) {
        std::fflush(stdout);
        if (is_interrupted == 0) std::fprintf(stderr, "shards_faults: %s\n", error.what());
        return 2;
    }
}
