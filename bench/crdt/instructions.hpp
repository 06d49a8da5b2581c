// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../drivers/side.hpp"
#include "../rows.hpp"

#include <array>
#include <cstddef>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

// The instructions of one update on the side that makes it and on the side that receives it.
namespace joinery::bench::instructions {

inline constexpr double operations_in_phase = 500;

/// What a driver counts in one call of counted_phase().
struct phase {
    std::string label;
    std::optional<aim> count = {};
    std::optional<aim> over_peer = {};
};
/// In the order in which the drivers run them.
using phases = std::array<phase, 2>;

inline void add_row(rows& table, const std::string& name, const std::string& unit, double value,
                    const std::optional<aim>& to) {
    if (to)
        table.figure(name, unit, value, *to);
    else
        table.plain(name, unit, value);
}

inline void compare(rows& table, const std::string& subject, const drivers::words& arguments,
                    const drivers::peer& other, const phases& both) {
    const std::array names{subject + ": " + both[0].label + " instructions",
                           subject + ": " + both[1].label + " instructions"};
    const std::string over_peer = " over " + other.name;
    table.section({names[0], names[0] + over_peer, names[1], names[1] + over_peer}, [&](rows&) {
        const drivers::side peer = other.with(arguments);
        if (!drivers::has_valgrind() || !peer.is_built()) return;
        const auto own = drivers::run_under_callgrind(drivers::ours(arguments));
        const auto theirs = drivers::run_under_callgrind(peer);
        drivers::require_same_value(own.measured, peer, theirs.measured);

        for (std::size_t i = 0; i < both.size(); ++i) {
            const double count = own.instructions.at(i) / operations_in_phase;
            const double their_count = theirs.instructions.at(i) / operations_in_phase;
            add_row(table, names[i], "", count, both[i].count);
            if (table.wanted(names[i] + over_peer))
                std::printf("  Joinery %.0f, %s %.0f\n", count, other.name.c_str(), their_count);
            add_row(table, names[i] + over_peer, "x", count / their_count, both[i].over_peer);
        }
    });
}

/// For a workload of one phase that has no peer.
inline void count_alone(rows& table, const std::string& name, const drivers::words& arguments,
                        const std::optional<aim>& to = {}) {
    table.section({name}, [&](rows&) {
        if (!drivers::has_valgrind()) return;
        const auto run = drivers::run_under_callgrind(drivers::ours(arguments));
        add_row(table, name, "", run.instructions.front() / operations_in_phase, to);
    });
}

/// 1,000 entries by three writers, and one repeat.
inline drivers::words scene(const std::string& variant, const std::string& type) {
    return {variant, type, "1000", "3", "1"};
}

inline void collections(rows& table) {
    struct collection {
        std::string name;
        std::string argument; ///< what the drivers call it
        aim update_over_crdts;
        aim apply_over_crdts;
    };
    struct variant {
        std::string name;
        std::string argument;
        std::string crdts_program;
    };
    const std::vector<collection> types{
        {"lww_map", "lww_map", {1.8, 1.5}, {1.6, 1.3}},
        {"g_map of counters", "counters", {1.55, 1.3}, {1.6, 1.3}},
        {"or_set", "or_set", {1, 0.8}, {1, 0.8}},
        {"or_map of registers", "registers", {1.7, 1.5}, {1.8, 1.5}},
        {"or_map of sets", "sets", {1.75, 1.5}, {1.5, 1.2}}};
    const std::vector<variant> variants{{", integer keys", "integers", "crdts-integers"},
                                        {", long keys", "long-strings", "crdts"},
                                        {", in a struct", "struct", "crdts-struct"},
                                        {", new keys", "new-keys", "crdts"}};
    const phases without_aims{{{"update"}, {"apply"}}};

    for (const collection& type : types)
        compare(table, type.name, scene("strings", type.argument), drivers::crdts,
                {{{"update", {}, type.update_over_crdts}, {"apply", {}, type.apply_over_crdts}}});
    for (const variant& keys : variants)
        for (const collection& type : types)
            compare(table, type.name + keys.name, scene(keys.argument, type.argument),
                    {"crdts", keys.crdts_program}, without_aims);
    compare(table, "unordered_lww_map", scene("strings", "unordered_lww_map"), drivers::crdts,
            without_aims);
}

inline void plain_counters(rows& table) {
    struct counter {
        std::string name;
        std::string replicas;
        aim update;
        aim apply;
    };
    const std::vector<counter> types{{"g_counter", "3", {415, 400}, {250, 186}},
                                     {"pn_counter", "3", {430, 400}, {250, 194}},
                                     {"version_vector", "3", {415, 400}, {250, 186}},
                                     {"g_counter", "1,000", {575, 575}, {400, 400}},
                                     {"pn_counter", "1,000", {585, 585}, {400, 400}},
                                     {"version_vector", "1,000", {575, 575}, {400, 400}}};
    for (const counter& type : types) {
        std::string replicas = type.replicas;
        std::erase(replicas, ',');
        compare(table, type.name + " of " + type.replicas + " replicas",
                {"counter", type.name, replicas}, {"crdts", "crdts-counters"},
                {{{"update", type.update}, {"apply", type.apply}}});
    }
}

inline void live_updates(rows& table) {
    struct field {
        std::string name;
        std::string argument;
        aim send;
        aim answer;
        aim through_engines;
    };
    const std::vector<field> types{
        {"lww_map", "lww_map", {7100, 6000}, {14'700, 10'900}, {23'900, 20'000}},
        {"or_map of registers", "registers", {13'700, 11'000}, {28'600, 20'000}, {37'400, 30'000}},
        {"g_counter", "g_counter", {4600, 3500}, {9300, 6000}, {22'900, 20'000}}};
    for (const field& type : types)
        compare(table, type.name + " in a document", scene("document", type.argument), drivers::yrs,
                {{{"send", type.send}, {"answer", type.answer}}});
    for (const field& type : types)
        count_alone(table, type.name + " through two engines: update instructions",
                    scene("engines", type.argument), type.through_engines);
}

inline void run(rows& table) {
    collections(table);
    plain_counters(table);
    live_updates(table);
    count_alone(table, "lww_map in an engine: instructions of a received delta",
                {"received", "1000"});
}

} // namespace joinery::bench::instructions
