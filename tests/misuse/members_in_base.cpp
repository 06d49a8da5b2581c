// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>

struct counted {
    joinery::crdt::g_counter visits;
};
struct page : counted {
    joinery::crdt::g_counter likes;
};

bool absorb(page& mine, const page& theirs) { return joinery::crdt::merge(mine, theirs); }
