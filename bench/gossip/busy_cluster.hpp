// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"
#include "../rows.hpp"
#include "workload.hpp"

#include <algorithm>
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

// Simulated clusters under many small writes, beside release 0.5. See scenario/main.cpp.
namespace joinery::bench::gossiping::busy_cluster {

enum class release : std::uint8_t { current, of_0_5 };

inline std::vector<std::string> command_of(release which, const std::string& arguments) {
    const auto self = std::filesystem::read_symlink("/proc/self/exe");
    const std::string suffix = which == release::current ? "_scenario" : "_scenario_0_5";
    std::istringstream text(arguments);
    std::vector<std::string> words{self.string() + suffix};
    words.insert(words.end(), std::istream_iterator<std::string>(text), {});
    return words;
}

inline std::istringstream figures_of(release which, const std::string& arguments) {
    replicas::processes started;
    started.start(command_of(which, arguments));
    return std::istringstream(started[0].line());
}

struct steady_run {
    double bytes = 0, median_ms = 0, p99_ms = 0, longest_ms = 0;
    std::size_t busiest = 0;

    steady_run(release which, const std::string& arguments) {
        figures_of(which, "steady " + arguments) >> bytes >> median_ms >> p99_ms >> longest_ms >>
            busiest;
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

inline double over_0_5(const std::function<double(release)>& measure) {
    const double current = measure(release::current), former = measure(release::of_0_5);
    std::printf("  %.4g, release 0.5 %.4g\n", current, former);
    return current / former;
}

/// The median of three seeds.
inline double typical(double steady_run::*figure, const std::string& arguments) {
    std::vector<double> values;
    for (const char* seed : {" seed=1", " seed=2", " seed=3"})
        values.push_back(steady_run(release::current, arguments + seed).*figure);
    return median(values);
}

inline void delays(rows& into, const std::string& nodes, aim clean, aim lossy) {
    const std::string name = "simulated, " + nodes + " nodes: ", cluster = "nodes=" + nodes;
    const auto p99_with = [&](const char* more) {
        return [=] { return typical(&steady_run::p99_ms, cluster + more); };
    };
    add_row(into, name + "p99", "ms", clean, p99_with(""));
    add_row(into, name + "p99, loss 10 %", "ms", lossy, p99_with(" loss=10"));
    add_row(into, name + "p99, 10 ms one way", "ms", {}, p99_with(" one_way_us=10000"));
}

inline void costs(rows& into) {
    add_row(into, "simulated, 50 nodes: bytes an update and node, random text", "B", aim{60, 45},
            [] { return typical(&steady_run::bytes, "nodes=50 data=1"); });
    for (const auto& [scenario, to] :
         {std::pair{"map", aim{0.15, 0.08}}, std::pair{"set", aim{0.35, 0.15}}}) {
        const std::string type = scenario;
        add_row(into, "simulated, hot keys of a " + type + ": bytes over 0.5's", "x", to, [&] {
            return over_0_5([&](release which) {
                double bytes = 0;
                figures_of(which, "hot-" + type + " nodes=3") >> bytes;
                return bytes;
            });
        });
    }
    const auto counted = [](const char* arguments, int phase) {
        return [=] {
            return over_0_5([=](release which) { return instructions(which, arguments, phase); });
        };
    };
    add_row(into, "instructions of a burst, over 0.5's", "x", aim{0.8, 0.4},
            counted("bulk nodes=4", 1));
    add_row(into, "instructions of a join, over 0.5's", "x", aim{0.45, 0.3},
            counted("bulk nodes=4", 2));
    add_row(into, "instructions of a join of a replica with a struct, over 0.5's", "x", {},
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
    add_row(into, "simulated, the root is killed: longest delay", "s", aim{2, 0.5}, [] {
        double longest = 0;
        for (const std::string cluster : {"nodes=10", "nodes=50"})
            longest = std::max(
                longest,
                steady_run(release::current, cluster + " killed=" + root_of(cluster)).longest_ms);
        return longest / 1000;
    });
    add_row(into, "simulated, the root has a tenth of the uplink: the others' p99 over 0.5's", "x",
            aim{1.2, 0.5}, [] {
                const std::string arguments =
                    "data=1 uplink=300000 seconds=120 slow=" + root_of("data=1");
                return over_0_5([&](release which) { return steady_run(which, arguments).p99_ms; });
            });
    add_row(
        into, "simulated, equal uplinks: highest steady rate over 0.5's", "x", aim{0.95, 2},
        [] { return over_0_5(highest_rate); }, better::more);
}

inline void all(rows& into) {
    delays(into, "10", {100, 50}, {200, 100});
    delays(into, "50", {120, 70}, {300, 150});
    costs(into);
    weak_members(into);
}

} // namespace joinery::bench::gossiping::busy_cluster
