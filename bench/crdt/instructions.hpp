// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../drivers/side.hpp"
#include "../rows.hpp"

#include <array>
#include <cstddef>
#include <cstdio>
#include <string>
#include <vector>

// The instructions of one update and of one apply at 1,000 entries, beside the crate crdts.
namespace joinery::bench::instructions {

inline constexpr double operations_in_phase = 500;
/// In the order in which the drivers run them.
inline const std::array<std::string, 2> phases{"update instructions", "apply instructions"};

struct collection {
    std::string name;
    std::string argument;  ///< what the drivers call it
    std::vector<aim> aims; ///< one for each phase, or none
};

struct variant {
    std::string name;
    std::string argument;
    std::string crdts_program;
};

/// The drivers run the phases in turn, once for each repeat.
inline double per_operation(const drivers::counted_run& run, std::size_t phase) {
    double sum = 0;
    double operations = 0;
    for (std::size_t i = phase; i < run.instructions.size(); i += phases.size()) {
        sum += run.instructions[i];
        operations += operations_in_phase;
    }
    return sum / operations;
}

inline void compare(rows& table, const collection& type, const variant& keys) {
    const std::string update = type.name + keys.name + ": " + phases[0];
    const std::string apply = type.name + keys.name + ": " + phases[1];
    const std::string over_crdts = " over crdts";
    table.section({update, update + over_crdts, apply, apply + over_crdts}, [&](rows&) {
        const drivers::words arguments{keys.argument, type.argument, "1000", "3", "1"};
        const drivers::side peer = drivers::peer{"crdts", keys.crdts_program}.with(arguments);
        if (!drivers::has_valgrind() || !peer.is_built()) return;
        const auto own = drivers::run_under_callgrind(drivers::ours(arguments));
        const auto theirs = drivers::run_under_callgrind(peer);
        drivers::require_same_value(own.measured, peer, theirs.measured);

        for (std::size_t phase = 0; phase < phases.size(); ++phase) {
            const std::string& name = phase == 0 ? update : apply;
            const double count = per_operation(own, phase);
            const double their_count = per_operation(theirs, phase);
            table.plain(name, "", count);
            if (table.wanted(name + over_crdts))
                std::printf("  Joinery %.0f, crdts %.0f\n", count, their_count);
            if (keys.name.empty() && !type.aims.empty())
                table.figure(name + over_crdts, "x", count / their_count, type.aims[phase]);
            else
                table.plain(name + over_crdts, "x", count / their_count);
        }
    });
}

inline void received_delta(rows& table) {
    const std::string name = "lww_map in an engine: instructions of a received delta";
    table.section({name}, [&](rows&) {
        if (!drivers::has_valgrind()) return;
        const auto run = drivers::run_under_callgrind(drivers::ours({"received", "1000"}));
        table.plain(name, "", run.instructions.front() / operations_in_phase);
    });
}

inline void run(rows& table) {
    const std::vector<collection> collections{
        {"lww_map", "lww_map", {{2.2, 1}, {2.5, 1}}},
        {"g_map of counters", "counters", {{2.0, 1}, {2.7, 1}}},
        {"or_set", "or_set", {{1.1, 0.7}, {1.65, 0.7}}},
        {"or_map of registers", "registers", {{2.45, 1}, {3.25, 1}}},
        {"or_map of sets", "sets", {}}};
    const std::vector<variant> variants{{"", "strings", "crdts"},
                                        {", integer keys", "integers", "crdts-integers"},
                                        {", long keys", "long-strings", "crdts"},
                                        {", in a struct", "struct", "crdts-struct"}};
    for (const variant& keys : variants)
        for (const collection& type : collections) compare(table, type, keys);
    compare(table, {"unordered_lww_map", "unordered_lww_map", {}}, variants.front());
    received_delta(table);
}

} // namespace joinery::bench::instructions
