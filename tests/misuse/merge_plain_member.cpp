// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>

struct counts {
    joinery::crdt::g_counter visits;
    int rank;
};
struct page {
    joinery::crdt::g_counter likes;
    counts today;
};

bool absorb(page& mine, const page& theirs) { return joinery::crdt::merge(mine, theirs); }
