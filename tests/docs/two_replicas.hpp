// SPDX-License-Identifier: Apache-2.0
// The names that the pages on the types use in all their examples.
#pragma once

#include <crdt/lattice.hpp>
#include <crdt/replica_id.hpp>

namespace docs_test::two_replicas {

inline const auto a = joinery::crdt::replica_id::of("a", 1);
inline const auto b = joinery::crdt::replica_id::of("b", 1);

template <class L>
void meet(L& x, L& y) {
    joinery::crdt::merge(x, y);
    joinery::crdt::merge(y, x);
}

} // namespace docs_test::two_replicas
