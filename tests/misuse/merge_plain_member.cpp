// SPDX-License-Identifier: Apache-2.0
#include <crdt/g_counter.hpp>

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (joinery::crdt::g_counter, visits), (int, rank));
};

bool absorb(page& mine, const page& theirs) { return joinery::crdt::merge(mine, theirs); }
