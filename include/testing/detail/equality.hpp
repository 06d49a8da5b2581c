// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/lattice.hpp"

#include <concepts>

namespace joinery::testing {

namespace detail::equations {

/// Lets the laws read as equations, also for a struct of CRDTs that has no operator==.
template <wire::reflected T>
    requires(!std::equality_comparable<T>)
bool operator==(const T& a, const T& b) {
    return crdt::equal(a, b);
}

} // namespace detail::equations

// Argument-dependent lookup ignores this directive, so equality_comparable finds no operator.
using namespace detail::equations;

} // namespace joinery::testing
