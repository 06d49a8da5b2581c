// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../drivers/comparison.hpp"
#include "../rows.hpp"

#include <string>

// Sessions between two sets of a million, beside the crate negentropy.
namespace joinery::bench::beside_negentropy {

inline void add_rows(rows& table, int differences) {
    const drivers::words arguments{"reconcile", "1000000", std::to_string(differences)};
    drivers::side best_case = drivers::negentropy.with(arguments);
    best_case.name = "negentropy's best case";
    best_case.command.emplace_back("newest");
    const drivers::comparison sides{"reconciling " + std::to_string(differences) + ": ",
                                    drivers::ours(arguments),
                                    {drivers::negentropy.with(arguments), best_case},
                                    {{"cpu", "CPU", "ms"},
                                     {"bytes", "bytes", "B"},
                                     {"messages", "messages", ""},
                                     {"build", "building the index", "ns"}},
                                    {}};
    sides.add_rows(table);
}

} // namespace joinery::bench::beside_negentropy
