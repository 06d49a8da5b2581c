// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"
#include "../rows.hpp"

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

// What the matrix of scenes does not measure, beside release 0.9: instructions, and long runs on
// slow uplinks. See scenario/main.cpp.
namespace joinery::bench::gossiping::busy_cluster {

enum class release : std::uint8_t { current, of_0_9 };

inline std::vector<std::string> command_of(release which, const std::string& arguments) {
    const auto self = std::filesystem::read_symlink("/proc/self/exe");
    const std::string suffix = which == release::current ? "_scenario" : "_scenario_0_9";
    std::istringstream text(arguments);
    std::vector<std::string> words{self.string() + suffix};
    words.insert(words.end(), std::istream_iterator<std::string>(text), {});
    return words;
}

struct steady_run {
    double p99_ms = 0;
    std::size_t busiest = 0;

    steady_run(release which, const std::string& arguments) {
        replicas::processes started;
        started.start(command_of(which, "steady " + arguments));
        std::istringstream(started[0].line()) >> p99_ms >> busiest;
    }
};

/// Of a scenario's counted phase; they count from 1.
inline double instructions(release which, const std::string& arguments, int phase) {
    replicas::processes started;
    const std::string file = started.folder() / "counts";
    std::vector<std::string> words{"valgrind",
                                   "--quiet",
                                   "--tool=callgrind",
                                   "--collect-atstart=no",
                                   "--toggle-collect=counted_phase",
                                   "--dump-after=counted_phase",
                                   "--callgrind-out-file=" + file};
    for (const std::string& each : command_of(which, arguments)) words.push_back(each);
    started.start(words);
    started[0].line();
    std::ifstream counts(file + '.' + std::to_string(phase));
    for (std::string word; counts >> word && word != "summary:";) {}
    double count = 0;
    replicas::require(static_cast<bool>(counts >> count), "callgrind has counted nothing");
    return count;
}

/// A row that is not measured if a program is missing or fails.
inline void add_row(rows& into, const std::string& name, const std::string& unit,
                    std::optional<aim> to, const std::function<double()>& measure,
                    better way = better::less) {
    into.section({name}, [&](rows&) {
        try {
            if (to)
                into.figure(name, unit, measure(), *to, way);
            else
                into.plain(name, unit, measure(), way);
        } catch (const std::runtime_error& error) {
            std::printf("  %s\n", error.what());
        }
    });
}

inline double over_0_9(const std::function<double(release)>& measure) {
    const double current = measure(release::current), former = measure(release::of_0_9);
    std::printf("  %.4g, release 0.9 %.4g\n", current, former);
    return current / former;
}

inline void costs(rows& into) {
    const auto counted = [](const char* arguments, int phase) {
        return [=] {
            return over_0_9([=](release which) { return instructions(which, arguments, phase); });
        };
    };
    add_row(into, "instructions of a burst, over 0.9's", "x", aim{1.05, 1},
            counted("bulk nodes=4", 1));
    add_row(into, "instructions of a join, over 0.9's", "x", aim{1.05, 1},
            counted("bulk nodes=4", 2));
    add_row(into, "instructions of a join of a replica with a struct, over 0.9's", "x", {},
            counted("replica-join", 1));
}

/// The root of the spanning tree sends most.
inline std::string root_of(const std::string& cluster) {
    return std::to_string(steady_run(release::current, cluster + " seconds=2").busiest);
}

/// In updates a second, to 2 %: the p99 of a run that outlasts a retry of the tree is below 1 s.
inline double highest_rate(release which) {
    std::size_t holds = 200, fails = 3200;
    while (50 * (fails - holds) > holds) {
        const std::size_t rate = (holds + fails) / 2;
        const steady_run run(which, "data=1 uplink=50000 seconds=90 rate=" + std::to_string(rate));
        (run.p99_ms < 1000 ? holds : fails) = rate;
    }
    return static_cast<double>(holds);
}

inline void weak_members(rows& into) {
    add_row(into, "simulated, the root has a tenth of the uplink: the others' p99 over 0.9's", "x",
            aim{1.2, 1}, [] {
                const std::string arguments =
                    "data=1 uplink=300000 seconds=120 slow=" + root_of("data=1");
                return over_0_9([&](release which) { return steady_run(which, arguments).p99_ms; });
            });
    add_row(
        into, "simulated, equal uplinks: highest steady rate over 0.9's", "x", aim{0.95, 1},
        [] { return over_0_9(highest_rate); }, better::more);
}

inline void all(rows& into) {
    costs(into);
    weak_members(into);
}

} // namespace joinery::bench::gossiping::busy_cluster
