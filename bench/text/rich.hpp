// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../drivers/comparison.hpp"
#include "../measure.hpp"
#include "../rows.hpp"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

// The rows of crdt::rich_text. README.md describes the workloads.
namespace joinery::bench::rich {

using drivers::side;
using drivers::words;

/// 10000 is "10,000".
inline std::string with_commas(int count) {
    std::string digits = std::to_string(count);
    for (std::size_t at = digits.size(); at > 3; at -= 3) digits.insert(at - 3, ",");
    return digits;
}

inline side ours(const words& arguments) { return drivers::ours(arguments, "joinery_bench_texts"); }

inline side loro_without_history(words arguments) {
    arguments.emplace_back("without-history");
    return {"Loro without history", drivers::loro.with(arguments).command};
}

inline std::vector<side> all_peers(const words& arguments) {
    return {drivers::loro.with(arguments), loro_without_history(arguments),
            drivers::yrs.with(arguments)};
}

inline void sentence(rows& table, const std::string& shape, int count, bool has_loro) {
    const words arguments{"rich-sentence", shape, std::to_string(count)};
    const drivers::comparison sides{
        .prefix = "rich_text: a sentence after " + with_commas(count) + " " + shape,
        .joinery = ours(arguments),
        .peers = has_loro ? all_peers(arguments) : std::vector{drivers::yrs.with(arguments)},
        .quantities = {{"saved", "", "B"}},
        .aims = {{"", {70, 70}}},
        .has_peers_figures = true,
        .turns = 1};
    sides.add_rows(table);
}

inline void marked_history(rows& table, const std::string& file) {
    const words arguments{"rich-history", file};
    const aim beside_loro{1, 0.33};
    const drivers::comparison sides{
        .prefix = "rich_text with 1,000 marks: ",
        .joinery = ours(arguments),
        .peers = all_peers(arguments),
        .quantities = {{"bytes", "bytes of a mark", "B"},
                       {"delta", "bytes of its delta", "B"},
                       {"saved", "saved bytes", "B"},
                       {"mark", "a mark", "us"},
                       {"key-inside", "a keystroke inside bold", "us"},
                       {"key-end", "a keystroke at its end", "us"},
                       {"backspace-inside", "a backspace inside bold", "us"},
                       {"backspace-end", "a backspace at its end", "us"},
                       {"received-inside", "a received keystroke inside bold", "us"},
                       {"received-end", "a received keystroke at its end", "us"},
                       {"spans", "all spans", "us"},
                       {"open", "open", "us"},
                       {"edit", "open and one mark", "us"}},
        .aims = {{"bytes of a mark", {30, 15}},
                 {"bytes of its delta", {120, 80}},
                 {"a mark over Loro", beside_loro},
                 {"a received keystroke inside bold over Loro", beside_loro},
                 {"a received keystroke at its end over Loro", beside_loro}},
        .has_peers_figures = true,
        .turns = long_round_count};
    sides.add_rows(table);
}

inline void typing(rows& table, const std::string& file) {
    for (const auto& [variant, label] :
         {std::pair{"letters", "an edit"}, std::pair{"marks", "an edit among marks"}}) {
        const drivers::comparison sides{
            .prefix = "rich_text typed: ",
            .joinery = ours({"rich-typing", file, variant}),
            .peers = {{"text", ours({"rich-typing", file, "text"}).command}},
            .quantities = {{"typed", label, "us"}},
            .aims = {{"an edit over text", {3, 1.2}}}};
        sides.add_rows(table);
    }
}

inline const std::vector<drivers::quantity> costs_of_imports{
    {"mark", "a mark", "us"},
    {"received", "a received keystroke", "us"},
    {"open", "opening, for each mark", "us"}};

inline words import_of(const std::string& shape, int marks) {
    return {"rich-import", shape, std::to_string(marks)};
}

/// A peer is left out where it takes more than a few seconds.
inline std::vector<side> quick_peers(const std::string& shape, int marks) {
    std::vector<side> peers;
    if (marks <= (shape == "words" ? 1000 : 10'000))
        peers.push_back(drivers::loro.with(import_of(shape, marks)));
    if (marks <= 1000) peers.push_back(drivers::yrs.with(import_of(shape, marks)));
    return peers;
}

/// The largest import runs beside the smallest. A quadratic one would cost 100 times as much for
/// each mark.
inline void imports(rows& table, const std::string& shape) {
    for (const int marks : {1000, 10'000, 100'000}) {
        drivers::comparison sides{.prefix = "rich_text import, " + with_commas(marks) + " " +
                                            shape + ": ",
                                  .joinery = ours(import_of(shape, marks)),
                                  .peers = quick_peers(shape, marks),
                                  .quantities = costs_of_imports,
                                  .aims = {},
                                  .has_peers_figures = marks != 100'000,
                                  .turns = long_round_count};
        if (marks == 100'000) {
            sides.peers.push_back({"1,000", ours(import_of(shape, 1000)).command});
            sides.checks_values = false;
            for (const drivers::quantity& each : costs_of_imports)
                sides.aims[each.label + " over 1,000"] = {10, 3};
        }
        sides.add_rows(table);
    }
}

inline void add_rows(rows& table, const std::string& history_file) {
    sentence(table, "toggles", 10'000, false); // Loro takes minutes
    sentence(table, "toggles", 1000, true);
    sentence(table, "comments", 1000, true);
    marked_history(table, history_file);
    typing(table, history_file);
    for (const char* shape : {"random", "words", "colours", "comments"}) imports(table, shape);
}

} // namespace joinery::bench::rich
