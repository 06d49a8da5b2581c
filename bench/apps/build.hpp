// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../drivers/side.hpp"
#include "../measure.hpp"
#include "../rows.hpp"

#include <cstddef>
#include <cstdio>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::apps {

/// A driver's run, and the name of a piece of work in it.
struct phase {
    drivers::side side;
    std::string name;
};

/// Makes the rows of Joinery's driver as it is built with one option, such as -O2. A row's name
/// ends with that option. A workload runs when a row first needs it, and later rows share that run.
class build {
public:
    build(rows& table, std::string option) : table_(table), option_(std::move(option)) {}

    drivers::side workload(drivers::words arguments) const {
        return drivers::ours(std::move(arguments), "joinery_bench_apps" + option_);
    }

    /// The instructions of one call, or for one entry.
    void count(const std::string& name, const phase& work, const std::optional<aim>& to = {}) {
        if (is_wanted(name)) add(name, "", instructions(work), to);
    }

    /// The ratio of two counts.
    void count_over(const std::string& name, const phase& work, const phase& other,
                    const std::optional<aim>& to = {}) {
        if (!is_wanted(name)) return;
        const std::vector<double> ratio = over(instructions(work), instructions(other));
        if (!ratio.empty())
            drivers::require_same_value(counted_run(work.side).measured, other.side,
                                        counted_run(other.side).measured);
        add(name, "x", ratio, to);
    }

    /// The instructions of one call beyond those of another.
    void count_beyond(const std::string& name, const phase& work, const phase& other,
                      const aim& to) {
        if (!is_wanted(name)) return;
        std::vector<double> more = instructions(work);
        if (!more.empty()) more.front() -= instructions(other).at(0);
        add(name, "", more, to);
    }

    /// The CPU time of all calls, unless the driver has measured another time.
    void time(const std::string& name, const phase& work) {
        if (!is_wanted(name)) return;
        std::vector<double> rounds;
        for (int round = 0; round < long_round_count && work.side.is_built(); ++round)
            rounds.push_back(milliseconds(work, round));
        add(name, "ms", rounds, {});
    }

    /// The ratio of two CPU times. The sides take turns.
    void time_over(const std::string& name, const phase& work, const phase& other, const aim& to) {
        if (!is_wanted(name)) return;
        std::vector<double> rounds;
        for (int round = 0; round < long_round_count && other.side.is_built(); ++round) {
            const drivers::figures& ours = timed_run(work.side, round);
            drivers::require_same_value(ours, other.side, timed_run(other.side, round));
            rounds.push_back(milliseconds(work, round) / milliseconds(other, round));
        }
        add(name, "x", rounds, to);
    }

    /// A figure that a driver prints, and that is the same in every run.
    void figure(const std::string& name, const std::string& unit, const drivers::side& side,
                const std::string& printed, const std::optional<aim>& to = {}) {
        if (!is_wanted(name)) return;
        if (!side.is_built()) return add(name, unit, {}, to);
        add(name, unit, {timed_run(side, 0).at(printed)}, to);
    }

private:
    bool is_wanted(const std::string& name) const { return table_.wanted(name + ", " + option_); }

    /// Without values, the row is not measured.
    void add(const std::string& name, const std::string& unit, const std::vector<double>& values,
             const std::optional<aim>& to) {
        const std::string full_name = name + ", " + option_;
        if (values.empty())
            table_.unmeasured(full_name);
        else if (to)
            table_.figure(full_name, unit, median(values), *to, better::less, spread(values));
        else
            table_.plain(full_name, unit, median(values));
    }

    /// One value, or none if Valgrind or the driver is missing, or the driver lacks the phase.
    std::vector<double> instructions(const phase& work) {
        if (!has_valgrind_ || !work.side.is_built()) return {};
        const auto& [measured, counts] = counted_run(work.side);
        if (!measured.contains(work.name)) return {};
        const auto first = static_cast<std::size_t>(measured.at("phase-" + work.name));
        const std::size_t period = measured.contains("period")
                                       ? static_cast<std::size_t>(measured.at("period"))
                                       : counts.size();
        double total = counts.at(first);
        for (std::size_t i = first + period; i < counts.size(); i += period) total += counts[i];
        return {total / measured.at("calls-" + work.name)};
    }

    double milliseconds(const phase& work, int round) {
        return timed_run(work.side, round).at(work.name) / 1e6;
    }

    const drivers::counted_run& counted_run(const drivers::side& side) {
        const auto [run, is_new] = counted_runs_.try_emplace(side.command);
        if (is_new) {
            run->second = drivers::run_under_callgrind(side);
            print_digests(side, run->second.measured);
        }
        return run->second;
    }

    const drivers::figures& timed_run(const drivers::side& side, int round) {
        const auto [run, is_new] = timed_runs_.try_emplace({side.command, round});
        if (is_new) run->second = drivers::run(side);
        if (is_new && round == 0) print_digests(side, run->second);
        return run->second;
    }

    static void print_digests(const drivers::side& side, const drivers::figures& measured) {
        const std::string arguments =
            drivers::line_of({side.command.begin() + 1, side.command.end()});
        for (const auto& [name, value] : measured)
            if (name.starts_with("digest"))
                std::printf("  %s: %s %.0f\n", arguments.c_str(), name.c_str(), value);
    }

    rows& table_;
    std::string option_;
    bool has_valgrind_ = drivers::has_valgrind();
    std::map<drivers::words, drivers::counted_run> counted_runs_;
    std::map<std::pair<drivers::words, int>, drivers::figures> timed_runs_; ///< also by round
};

} // namespace joinery::bench::apps
