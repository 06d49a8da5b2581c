// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>

struct page {
    joinery::crdt::g_counter visits;
    void serialize(auto& archive) { archive(visits); }
};

bool absorb(page& mine, const page& theirs) { return joinery::crdt::merge(mine, theirs); }
