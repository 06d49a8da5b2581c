// SPDX-License-Identifier: Apache-2.0
// The launcher: three workers follow access logs and are killed on the way; then the windows in
// their sink are compared with those of the sequential program.

#include "answer.hpp"
#include "options.hpp"
#include "story.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <poll.h>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace {

using namespace live;
using cluster::failure;

// access.log, access.log.1 and access.log-20260131.gz are one log: access.log*.
std::string pattern_of(std::filesystem::path file) {
    if (file.extension() == ".gz") file.replace_extension();
    std::string name = file.filename().string();
    const std::size_t suffix = name.find_first_of(".-_", name.find_last_not_of("0123456789.-_"));
    file.replace_filename(name.substr(0, suffix));
    std::string pattern;
    for (const char each : file.string()) {
        if (std::string_view("*?[\\").find(each) != std::string_view::npos) pattern += '\\';
        pattern += each;
    }
    return pattern + "*";
}

// Each of them is a partition.
std::vector<std::string> patterns_of(const std::vector<std::string>& given) {
    std::set<std::string> patterns;
    for (const std::string& each : given) {
        if (std::filesystem::is_directory(each)) {
            bool has_logs = false;
            for (const auto& file : std::filesystem::directory_iterator(each)) {
                const std::string name = file.path().filename().string();
                if (name.find("log", name.find("access")) == std::string::npos) continue;
                patterns.insert(pattern_of(file.path()));
                has_logs = true;
            }
            if (!has_logs) throw failure(each + " has no file *access*log*: name your logs");
        } else {
            patterns.insert(std::filesystem::exists(each) ? pattern_of(each) : each);
        }
    }
    // access.log* also has the files of access.log_ssl*, and no file may be in two partitions.
    std::vector<std::string> disjoint;
    for (const std::string& each : patterns) {
        const auto covers = [&](const std::string& other) {
            return other != each && other.ends_with('*') &&
                   each.starts_with(other.substr(0, other.size() - 1)) &&
                   each.find('/', other.size() - 1) == std::string::npos;
        };
        if (std::ranges::none_of(patterns, covers)) disjoint.push_back(each);
    }
    return disjoint;
}

// What the workers read, and how.
struct plan {
    std::vector<generator> generators;
    std::vector<std::string> patterns;
    std::vector<std::uint64_t> lines; // that the user's logs have at the start
    std::int64_t window = 2;          // seconds
    std::int64_t end = 0;             // of the last window that is compared

    std::int64_t floor(std::int64_t second) const { return second - second % window; }
};

plan generated_logs(const options& given, const std::string& directory) {
    plan made;
    made.generators.emplace_back(directory + "/nginx", generator::format::nginx, given.seed);
    made.generators.emplace_back(directory + "/apache", generator::format::apache, ~given.seed);
    for (const generator& each : made.generators) made.patterns.push_back(each.pattern());
    if (given.window > 60) throw failure("windows of generated logs have at most 60 seconds");
    if (given.window != 0) made.window = given.window;
    std::printf("Two web servers write access logs, which are rotated and compressed.\n");
    return made;
}

plan own_logs(const options& given) {
    plan made;
    made.patterns = patterns_of(given.logs);
    const std::int64_t now = wall_ms() / 1000;
    const answer found =
        sequential_answer(made.patterns, given.window != 0 ? given.window : 10, now);
    for (std::size_t p = 0; p < made.patterns.size(); ++p)
        std::printf("log %zu: %s, %llu lines\n", p, printable(made.patterns[p], 200).c_str(),
                    static_cast<unsigned long long>(found.lines.at(p)));
    if (found.starts.empty())
        throw failure(
            "no line there is a request in the common or combined format of nginx or Apache");
    for (const int seconds : {10, 60, 600, 3600, 6 * 3600, 86'400, 7 * 86'400}) {
        made.window = given.window != 0 ? given.window : seconds;
        std::set<std::int64_t> starts;
        for (const std::int64_t each : found.starts) starts.insert(made.floor(each));
        if (starts.size() <= 40) break;
    }
    made.lines = found.lines;
    for (const std::int64_t each : found.starts)
        if (const auto end = made.floor(each) + made.window; end <= now + given.seconds)
            made.end = end;
    if (made.end == 0)
        throw failure("no window would close before the demo ends; choose a shorter --window");
    std::printf("Your logs are only read, and slowly, so that the kills hit work in progress.\n");
    return made;
}

std::vector<std::string> worker_command(const plan& its, const options& given,
                                        const std::string& database) {
    std::vector<std::string> command{cluster::built_program("live_worker")};
    const auto add = [&](const std::string& name, const std::string& value) {
        command.insert(command.end(), {"--" + name, value});
    };
    add("database", database);
    add("window", std::to_string(its.window));
    add("delay", its.generators.empty() ? "5" : "1");
    add("logs", std::to_string(its.patterns.size()));
    add("pace-from", std::to_string(wall_ms()));
    add("pace-ms", std::to_string(given.seconds * 1000));
    for (std::size_t p = 0; p < its.patterns.size(); ++p) {
        add("log" + std::to_string(p), its.patterns[p]);
        if (p < its.lines.size()) add("lines" + std::to_string(p), std::to_string(its.lines[p]));
    }
    return command;
}

bool check(const plan& its, const database& sink, const std::string& directory) {
    const std::string except = directory + "/dead_letters.txt";
    cluster::counts_by_label letters = dead_letters_in(sink, except);
    const answer right = sequential_answer(its.patterns, its.window, its.end, except);
    const cluster::comparison found = cluster::compare(counts_in(sink, its.end), right.counts);
    using std::to_string;
    std::printf("\nA sequential program has read the logs again, without the dead letters:\n");
    cluster::checks made;
    made.check(found.compared > 0, to_string(right.starts.size()) + " closed windows, with " +
                                       to_string(found.compared) + " sums of requests and bytes");
    made.check(found.too_high == 0,
               "too high, by lines counted twice: " + to_string(found.too_high));
    made.check(found.too_low == 0, "too low, by lines lost: " + to_string(found.too_low));
    if (!found.equal()) std::printf("          %s\n", found.first.c_str());

    std::uint64_t bad = 0;
    std::uint64_t late = 0;
    for (const generator& each : its.generators) {
        bad += each.bad();
        late += each.late();
    }
    const std::string dead = "dead letters: " + to_string(letters["bad"]) + " bad, " +
                             to_string(letters["late"]) + " late";
    if (its.generators.empty())
        std::printf("          %s, %s in the future\n", dead.c_str(),
                    to_string(letters["future"]).c_str());
    else
        made.check(letters["bad"] == bad && letters["late"] == late,
                   dead + "; the servers wrote " + to_string(bad) + " and " + to_string(late));
    return made.all();
}

bool run_demo(const options& given, const std::string& directory) {
    plan its = given.logs.empty() ? generated_logs(given, directory) : own_logs(given);
    std::printf("Three worker processes follow them, and write windows of %lld s into SQLite.\n"
                "Twice a worker is killed, once with its disk. This takes about %lld seconds.\n\n",
                static_cast<long long>(its.window), static_cast<long long>(given.seconds) + 6);
    const std::string file = directory + "/traffic.db";
    workers all(worker_command(its, given, file), directory);
    const database sink(file);
    story told(all, sink, its.generators, std::chrono::seconds(given.seconds));
    if (given.status)
        std::printf("The windows are drawn at %s\n\n", told.serve(given.port).c_str());

    told.begin();
    told.until_percent(25);
    told.lose_owner(given.seed + 1, false);
    told.until_percent(65);
    told.lose_owner(given.seed, true);
    told.until_percent(100);
    for (const generator& each : its.generators)
        its.end = std::max(its.end, its.floor(each.last_second()) + its.window);
    told.until_emitted(its.end);

    const bool right = check(its, sink, directory);
    told.end(right ? "The cluster's windows are the sequential ones."
                   : "The cluster's windows are WRONG.");
    if (given.status) {
        std::printf("Press Enter to close the page.\n");
        std::fflush(stdout);
        pollfd input{STDIN_FILENO, POLLIN, 0};
        told.until([&] { return ::poll(&input, 1, 0) != 0; });
    }
    return right;
}

} // namespace

int main(int argc, char** argv) {
    std::signal(SIGPIPE, SIG_IGN);
    for (const int each : {SIGINT, SIGTERM}) std::signal(each, [](int) { is_interrupted = 1; });
    if (argc > 1 && std::string_view(argv[1]) == "--help") {
        std::fputs(std::string(usage).c_str(), stdout);
        return 0;
    }
    try {
        const options given = parse_options(cluster::arguments(argc, argv));
        const cluster::run_directory directory("live", given.keep);
        if (given.keep) std::printf("traffic.db, disks and logs: %s\n", directory.path().c_str());
        return run_demo(given, directory.path()) ? 0 : 1;
    } catch (const std::exception& error) {
        std::fflush(stdout);
        std::fprintf(stderr, "live_demo: %s\n", error.what());
        return 2;
    }
}
