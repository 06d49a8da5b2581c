// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/replica_id.hpp"

#include <type_traits>

namespace joinery::gossip::detail {

/// The first line of an error that says what is wrong with the function of an update.
template <class F, class State>
struct update_check {
    static constexpr bool holds = std::is_invocable_r_v<State, F&, State&, crdt::replica_id>;
    static_assert(holds,
                  "the function of update() takes (state&, replica_id) and returns the delta "
                  "of its one change: `return s.add(id, x);`");
};

template <class F, class State>
inline constexpr bool returns_delta = update_check<F, State>::holds;

} // namespace joinery::gossip::detail
