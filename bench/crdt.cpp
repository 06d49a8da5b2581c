// SPDX-License-Identifier: Apache-2.0
// The rows of crdt/: see crdt/README.md for the method.
#include "crdt/allocations.hpp"
#include "crdt/counters.hpp"
#include "crdt/indexed.hpp"
#include "crdt/instructions.hpp"
#include "crdt/many_ids.hpp"
#include "crdt/maps.hpp"
#include "crdt/moves_and_undo.hpp"
#include "crdt/peers.hpp"
#include "crdt/scaling.hpp"
#include "crdt/sets.hpp"
#include "crdt/small.hpp"

int main(int argc, char** argv) {
    namespace bench = joinery::bench;
    const auto given = bench::options::of(argc, argv);
    bench::pin();
    if (given.scaling) {
        bench::scaling::run();
        return 0;
    }
    bench::rows table("crdt", given);
    // First, while the heap is small: it measures memory.
    bench::sets::resident(table, 1'000'000);
    bench::many_ids::resident(table);
    bench::counters::run(table);
    bench::sets::run(table);
    bench::maps::run(table);
    bench::many_ids::run(table);
    bench::indexed::run(table);
    bench::small::run(table);
    bench::allocations::run(table);
    bench::instructions::run(table);
    bench::peers::run(table);
    bench::moves_and_undo::run(table);
    return table.finish();
}
