// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../measure.hpp"
#include "../rows.hpp"
#include "cluster.hpp"

#include <cstdint>
#include <cstdio>
#include <exception>
#include <optional>
#include <string>
#include <vector>

// The rows beside Apache Pekko Distributed Data; README.md says what is counted.
namespace joinery::bench::pekko {

struct comparison {
    std::string type;
    std::string title;
    std::uint64_t updates = 0; ///< of a round, which takes Pekko a few seconds
    int warm_up = 0;           ///< rounds for the JIT compiler
    std::optional<aim> to;

    std::string rate_row() const { return "over Pekko Distributed Data, " + title; }
    std::string bytes_row() const { return "bytes an update over Pekko, " + title; }

    void run(rows& into, cluster& theirs) const {
        cluster ours(side::joinery);
        ours.write(type, updates);
        for (int round = 0; round < warm_up; ++round) theirs.write(type, updates);
        timing mine{"Joinery", {}}, other{"Pekko", {}};
        std::vector<double> my_bytes, other_bytes;
        for (int round = 0; round < long_round_count; ++round) {
            const cost a = ours.write(type, updates), b = theirs.write(type, updates);
            mine.rounds.push_back(a.cpu_ns);
            my_bytes.push_back(a.bytes);
            other.rounds.push_back(b.cpu_ns);
            other_bytes.push_back(b.bytes);
        }
        if (to) {
            into.faster(rate_row(), other, mine, *to);
        } else {
            std::printf("  Joinery %.4g ns, Pekko %.4g ns\n", mine.ns(), other.ns());
            into.plain(rate_row(), "x", median(over(other.rounds, mine.rounds)), better::more);
        }
        replicas::require(median(other_bytes) > 0, "Pekko's bytes need ss, of iproute2");
        std::printf("  Joinery %.3g B, Pekko %.3g B\n", median(my_bytes), median(other_bytes));
        into.plain(bytes_row(), "x", median(over(my_bytes, other_bytes)));
    }
};

/// A failure is printed, and its rows count as not measured.
inline void add_rows(rows& table) {
    std::optional<cluster> theirs; // stays warm from one type to the next
    for (const comparison& each : {comparison{"set", "a set of 1,000", 500'000, 4, aim{2, 5}},
                                   comparison{"map", "a map of 1,000", 10'000, 2, {}},
                                   comparison{"counters", "1,000 counters", 10'000, 1, {}}})
        table.section({each.rate_row(), each.bytes_row()}, [&](rows& into) {
            try {
                each.run(into, theirs ? *theirs : theirs.emplace(side::pekko));
            } catch (const std::exception& failed) {
                std::printf("  %s\n", failed.what());
                theirs.reset();
            }
        });
}

} // namespace joinery::bench::pekko
