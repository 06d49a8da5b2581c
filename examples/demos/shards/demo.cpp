// SPDX-License-Identifier: Apache-2.0
// The story of scripts/demo --shards, see README.md.
#include "trial.hpp"

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <optional>
#include <poll.h>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {

using namespace sharded;
using std::to_string;

constexpr const char* usage =
    "usage: shards_demo [option...]\n"
    "  --status       serve the members' status pages, until Enter is pressed\n"
    "  --seconds S    of load in each of the five phases (default 6)\n"
    "  --seed S       decides the calls and who is killed (default 1)\n"
    "  --keep         keep the history, the disks and the members' logs\n";

struct options {
    bool status = false;
    std::int64_t seconds = 6;
    std::uint64_t seed = 1;
    bool keep = false;
    std::uint64_t shards = 4096; // these two are for the tests
    unsigned rate = 1000;
};

options parse_options(cluster::arguments words) {
    options read;
    while (words.more()) {
        const std::string word = words.next();
        if (word == "--status")
            read.status = true;
        else if (word == "--seconds")
            read.seconds = static_cast<std::int64_t>(words.number(300));
        else if (word == "--seed")
            read.seed = words.number();
        else if (word == "--keep")
            read.keep = true;
        else if (word == "--small")
            read.shards = 32, read.rate = 60;
        else
            throw cluster::failure("unknown option " + word + "; see --help");
    }
    if (read.seconds == 0) throw cluster::failure("--seconds needs at least 1");
    return read;
}

class story {
public:
    story(const options& given, const std::string& directory)
        : given_(given),
          run_({cluster::built_program("shards_member"), "--shards", to_string(given.shards)},
               directory,
               {.seed = given.seed,
                .spaces = 2 * given.rate,
                .calls_per_second = given.rate,
                .deadline_ms = 2000,
                .least_copies = 2,
                .most_copies = 2,
                .partial_percent = 100},
               given.status) {}

    // Returns whether all checks hold.
    bool tell() {
        begin();
        replace(given_.seed % members::founders, members::founders);
        split();
        run_.settle();
        say("SETTLED", "the load has ended, and no owner lags");
        std::printf("\nA program without Joinery has checked each call against the copies:\n");
        const verdict checked = run_.judge();
        for (const std::string& line : checked.lines) std::puts(line.c_str());
        std::puts(checked.is_right ? "\nEvery acknowledged write is there, once, on three members."
                                   : "\nThe cluster is WRONG.");
        if (given_.status) wait_for_enter();
        return checked.is_right;
    }

private:
    void begin() {
        std::printf("Five processes keep %" PRIu64
                    " shards, each on three of them. Clients make over "
                    "%u calls a second\nthrough any member; a write waits for two disks.\n\n",
                    given_.shards, given_.rate);
        run_.until_in_place();
        say("STARTED", "shards of each: " + shares());
        for (const std::size_t i : run_.all.running()) show_page(i);
        run_.is_loaded = true;
        end_phase();
    }
    void replace(std::size_t lost, std::size_t added) {
        run_.until("a call", [&] { return run_.calls.open_at(lost) != 0; });
        run_.kill(lost);
        run_.all.erase_disk(lost);
        say("KILLED", members::name(lost) + ", by SIGKILL, and its disk is erased");
        end_phase();

        run_.all.start(added);
        run_.all.send(run_.all.running().front(), "unlist " + members::name(lost));
        say("ADDED", members::name(added) + " joins, and " + members::name(lost) + " is removed");
        const std::int64_t since = run_.record.now();
        run_.until_in_place();
        show_page(added);
        say("MOVED", "in " + seconds_since(since) + "; shards of each: " + shares());
        end_phase();
    }
    void split() {
        const std::vector<std::size_t> all = run_.all.running();
        const std::vector<std::size_t> two(all.begin(), all.begin() + 2);
        const std::vector<std::size_t> three(all.begin() + 2, all.end());
        for (const std::size_t i : two) run_.all.cut(i, three);
        for (const std::size_t i : three) run_.all.cut(i, two);
        say("SPLIT", names(two) + "| " + names(three) + "- both sides take writes");
        end_phase();

        for (const std::size_t i : all) run_.all.cut(i, {});
        say("HEALED", "the network is whole again");
        const std::int64_t since = run_.record.now();
        run_.until_in_place();
        say("CURRENT", "after " + seconds_since(since) + " all owners have caught up");
        end_phase();
    }

    // Lets the phase last its time, and prints how its calls have ended.
    void end_phase() {
        run_.until_time(phase_start_.value_or(run_.record.now()) + given_.seconds * 1000);
        phase_start_.reset();
        auto ended = std::exchange(run_.calls.ended, {});
        auto latencies = std::exchange(run_.calls.latencies, {});
        std::ranges::sort(latencies);
        const auto writes = [&](const std::string& outcome) {
            std::uint64_t sum = 0;
            for (const char* verb : write_verbs) sum += ended[verb + (" " + outcome)];
            return sum;
        };
        std::printf("%16s writes: %" PRIu64 " done, %" PRIu64 " refused, %" PRIu64 " unknown", "",
                    writes("done"), writes("refused"), writes("unknown"));
        if (!latencies.empty())
            std::printf("; median %" PRId64 " ms, slowest %" PRId64 " ms",
                        latencies[latencies.size() / 2], latencies.back());
        std::printf("\n%16s reads with a token: %" PRIu64 " done, %" PRIu64 " refused\n", "",
                    ended["read done"], ended["read refused"]);
    }
    void wait_for_enter() {
        std::puts("Press Enter to close the pages.");
        for (pollfd input{STDIN_FILENO, POLLIN, 0}; ::poll(&input, 1, 0) == 0;) run_.wait(100);
    }

    void say(const char* what, const std::string& text) {
        if (!phase_start_) phase_start_ = run_.record.now();
        std::printf("%4" PRId64 " s  %-8s %s\n", run_.record.now() / 1000, what, text.c_str());
    }
    void show_page(std::size_t i) {
        if (given_.status)
            std::printf("%16s %s: http://%s/\n", "", members::name(i).c_str(),
                        run_.pages[i].c_str());
    }
    std::string shares() const {
        std::string text;
        for (const std::size_t i : run_.all.running())
            text += (text.empty() ? "" : ", ") + members::name(i) + " " +
                    to_string(run_.status(i, "owned"));
        return text;
    }
    static std::string names(const std::vector<std::size_t>& group) {
        std::string text;
        for (const std::size_t i : group) text += members::name(i) + " ";
        return text;
    }
    std::string seconds_since(std::int64_t ms) const {
        const std::int64_t tenths = (run_.record.now() - ms) / 100;
        return to_string(tenths / 10) + "." + to_string(tenths % 10) + " s";
    }

    options given_;
    trial run_;
    std::optional<std::int64_t> phase_start_; // the time of its first line
};

} // namespace

int main(int argc, char** argv) {
    catch_signals();
    std::setvbuf(stdout, nullptr, _IOLBF, 0);
    if (argc > 1 && std::string_view(argv[1]) == "--help") {
        std::fputs(usage, stdout);
        return 0;
    }
    try {
        const options given = parse_options(cluster::arguments(argc, argv));
        const cluster::run_directory directory("shards", given.keep);
        if (given.keep) std::printf("History, disks and logs: %s\n", directory.path().c_str());
        return story(given, directory.path()).tell() ? 0 : 1;
    } catch (const std::exception& error) {
        std::fprintf(stderr, "shards_demo: %s\n", is_interrupted ? "interrupted" : error.what());
        return !is_interrupted && dynamic_cast<const misbehaviour*>(&error) != nullptr ? 1 : 2;
    }
}
