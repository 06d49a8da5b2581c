// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../drivers/comparison.hpp"
#include "../rows.hpp"

#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

// ordered_tree and undo_history beside Loro.
namespace joinery::bench::moves_and_undo {

inline const std::string tree_prefix = "ordered_tree: ";
inline const std::string undo_prefix = "undo_history: ";
inline constexpr aim no_slower{1, 1.0 / 3};

constexpr aim at_most(double bar) { return {bar, bar}; }

inline drivers::comparison beside_loro(const std::string& prefix, const drivers::words& arguments) {
    return {prefix, drivers::ours(arguments), {drivers::loro.with(arguments)}, {}, {}, true};
}

struct saved_size {
    std::string figure;
    std::string label;
    double bar = 0;
};

/// Sizes are the same in every run, so each side runs once.
inline void sizes(rows& table) {
    const std::vector<saved_size> all{{"new", "bytes of a new board", 24'000},
                                      {"used", "bytes after 100,000 moves", 33'000},
                                      {"old", "bytes after a million moves", 40'000},
                                      {"erased", "bytes of an erased outline", 40}};
    const drivers::side loro = drivers::loro.with({"tree-sizes"});
    drivers::figures own;
    drivers::figures theirs;
    for (const saved_size& each : all) {
        const std::string name = tree_prefix + each.label;
        const std::string whole = name + ", Loro";
        const std::string trimmed = name + ", Loro without history";
        table.section({name}, [&](rows&) {
            if (own.empty()) own = drivers::run(drivers::ours({"tree-sizes"}));
            table.figure(name, "B", own.at(each.figure), at_most(each.bar));
        });
        table.section({whole, trimmed}, [&](rows&) {
            if (!loro.is_built()) return;
            if (theirs.empty()) theirs = drivers::run(loro);
            drivers::require_same_value(own, loro, theirs);
            table.plain(whole, "B", theirs.at(each.figure));
            table.plain(trimmed, "B", theirs.at(each.figure + "-trimmed"));
        });
    }
}

inline void moves(rows& table) {
    drivers::comparison sides = beside_loro(tree_prefix, {"moves", "100000"});
    sides.quantities = {{"move", "a local move", "us"},
                        {"apply", "a received move", "us"},
                        {"parent", "a received move and its parent", "us"},
                        {"column", "a received move and its column", "us"},
                        {"delta", "bytes of a move", "B"}};
    sides.aims = {{"a local move over Loro", no_slower},
                  {"a received move over Loro", no_slower},
                  {"a received move and its parent over Loro", no_slower},
                  {"bytes of a move", at_most(80)}};
    sides.add_rows(table);
}

inline void gaps(rows& table) {
    const drivers::comparison alone{
        tree_prefix,
        drivers::ours({"gaps"}),
        {},
        {{"gap", "a gap at the top", "us"}, {"first-gap", "the first gap after a load", "us"}},
        {{"a gap at the top", at_most(50)}}};
    alone.add_rows(table);
}

/// bench/text/histories puts the editing history into the folder JOINERY_BENCH_TEXT.
inline void undo(rows& table) {
    const char* folder = std::getenv("JOINERY_BENCH_TEXT");
    const std::string file = folder == nullptr ? "" : folder + std::string("/seph-blog1.edits");
    drivers::comparison sides = beside_loro(undo_prefix, {"undo", file});
    sides.quantities = {{"record", "a recorded edit", "us"},
                        {"undo", "an undo", "us"},
                        {"undo-median", "the median undo", "us"},
                        {"restore", "undo of erasing all", "ms"},
                        {"restore-delta", "bytes to undo erasing all", "B"}};
    sides.aims = {{"an undo over Loro", no_slower},
                  {"undo of erasing all", at_most(15)},
                  {"bytes to undo erasing all", at_most(150'000)}};
    if (std::filesystem::exists(file)) {
        sides.add_rows(table);
        return;
    }
    for (const drivers::quantity& each : sides.quantities)
        table.unmeasured(undo_prefix + each.label);
}

inline void run(rows& table) {
    sizes(table);
    moves(table);
    gaps(table);
    undo(table);
}

} // namespace joinery::bench::moves_and_undo
