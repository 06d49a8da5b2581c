// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../drivers/comparison.hpp"
#include "../rows.hpp"

#include <map>
#include <string>
#include <vector>

// Times, bytes and memory of sets and maps, beside other libraries.
namespace joinery::bench::peers {

struct collection {
    std::string name;
    std::string argument; ///< what the drivers call it
    std::vector<drivers::peer> peers;
    std::map<std::string, aim> aims_when_large;
};

inline std::vector<collection> collections() {
    using drivers::crdts, drivers::hash_map, drivers::loro, drivers::yrs;
    return {
        {"or_set", "or_set", {crdts, yrs, loro}, {{"pass over crdts", {1.3, 0.7}}}},
        {"lww_map", "lww_map", {crdts, yrs, loro, hash_map}, {}},
        {"unordered_lww_map", "unordered_lww_map", {crdts, hash_map}, {}},
        {"g_map of counters", "counters", {crdts, loro}, {}},
        {"or_map of sets", "sets", {crdts, yrs, loro}, {{"near merge over yrs", {7, 1}}}},
        {"or_map of registers",
         "registers",
         {crdts},
         {{"load over crdts", {0.8, 0.4}}, {"near merge over crdts", {0.12, 0.09}}}},
    };
}

inline std::vector<drivers::quantity> quantities() {
    return {{"update", "update", "ns"},
            {"apply", "apply", "ns"},
            {"delta", "delta bytes", "B"},
            {"read", "read", "ns"},
            {"scan", "pass", "ns"},
            {"near", "near merge", "ns"},
            {"disjoint", "disjoint merge", "ns"},
            {"save", "save", "ns"},
            {"saved", "saved bytes", "B"},
            {"load", "load", "ns"},
            {"memory", "memory", "B"}};
}

inline void compare(rows& table, const collection& type, bool is_large) {
    const std::string writers = "3";
    const drivers::words arguments{"strings", type.argument, is_large ? "100000" : "1000", writers,
                                   is_large ? "1" : "15"};
    drivers::comparison sides{type.name + (is_large ? ", 100,000 entries: " : ", 1,000 entries: "),
                              drivers::ours(arguments),
                              {},
                              quantities(),
                              {}};
    for (const drivers::peer& each : type.peers) sides.peers.push_back(each.with(arguments));
    if (is_large) sides.aims = type.aims_when_large;
    sides.add_rows(table);
}

inline void run(rows& table) {
    for (const collection& type : collections())
        for (const bool is_large : {false, true}) compare(table, type, is_large);
}

} // namespace joinery::bench::peers
