// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../measure.hpp"
#include "../rows.hpp"
#include "side.hpp"

#include <algorithm>
#include <cstdio>
#include <map>
#include <string>
#include <vector>

namespace joinery::bench::drivers {

/// A figure that the drivers print, and what its rows call it.
struct quantity {
    std::string figure;
    std::string label;
    std::string unit;
};

/// One workload on Joinery and its peers. Each quantity has a row with Joinery's figure, and a row
/// "... over PEER" for each peer. A peer runs only if one of its rows is wanted.
struct comparison {
    std::string prefix; ///< of the rows' names
    side joinery;
    std::vector<side> peers;
    std::vector<quantity> quantities;
    std::map<std::string, aim> aims; ///< by a row's name without the prefix
    bool has_peers_figures = false;  ///< adds the rows "..., PEER" with a peer's own figure
    bool checks_values = true;       ///< false if the peers run another workload
    int turns = round_count;

    void add_rows(rows& table) const {
        std::vector<const side*> sides;
        for (const side& each : peers)
            if (wants_peer(table, each)) sides.push_back(&each);
        if (sides.empty() && !wants_rows(table, "")) return;
        std::erase_if(sides, [](const side* each) { return !each->is_built(); });

        results measured = take_turns(sides);
        for (const quantity& each : quantities) add_rows_of(table, each, measured);
    }

private:
    /// The rounds of each side, by its name.
    using results = std::map<std::string, std::vector<figures>>;

    static std::string over_suffix(const side& other) { return " over " + other.name; }
    static std::string own_suffix(const side& other) { return ", " + other.name; }

    static std::vector<double> rounds_of(const std::vector<figures>& runs, const quantity& what) {
        std::vector<double> values;
        for (const figures& each : runs) values.push_back(each.at(what.figure));
        return values;
    }

    bool wants_rows(const rows& table, const std::string& suffix) const {
        return std::ranges::any_of(quantities, [&](const quantity& each) {
            return table.wanted(prefix + each.label + suffix);
        });
    }

    bool wants_peer(const rows& table, const side& other) const {
        return wants_rows(table, over_suffix(other)) ||
               (has_peers_figures && wants_rows(table, own_suffix(other)));
    }

    results take_turns(const std::vector<const side*>& others) const {
        results measured;
        for (int round = 0; round < turns; ++round) {
            const figures& own = measured[joinery.name].emplace_back(run(joinery));
            for (const side* other : others) {
                const figures& theirs = measured[other->name].emplace_back(run(*other));
                if (checks_values) require_same_value(own, *other, theirs);
            }
        }
        return measured;
    }

    void add_row(rows& table, const std::string& label, const std::string& unit,
                 const std::vector<double>& rounds) const {
        const std::string name = prefix + label;
        if (rounds.empty())
            table.unmeasured(name);
        else if (aims.contains(label))
            table.figure(name, unit, median(rounds), aims.at(label), better::less, spread(rounds));
        else
            table.plain(name, unit, median(rounds));
    }

    void add_rows_of(rows& table, const quantity& what, results& measured) const {
        const std::vector<double> own = rounds_of(measured[joinery.name], what);
        add_row(table, what.label, what.unit, own);
        for (const side& other : peers) {
            const std::string label = what.label + over_suffix(other);
            const std::vector<double> theirs = rounds_of(measured[other.name], what);
            if (has_peers_figures)
                add_row(table, what.label + own_suffix(other), what.unit, theirs);
            else if (table.wanted(prefix + label) && !theirs.empty())
                std::printf("  Joinery %.4g, %s %.4g %s\n", median(own), other.name.c_str(),
                            median(theirs), what.unit.c_str());
            add_row(table, label, "x", over(own, theirs));
        }
    }
};

} // namespace joinery::bench::drivers
