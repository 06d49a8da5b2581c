// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/fields.hpp"
#include "../../lattice.hpp"

#include <algorithm>

namespace joinery::crdt {

/// The greatest stamps of a state that keep writes of a delta from taking effect; 0 if none does.
struct overruling {
    stamp_t drops = 0; ///< the write is no part of the state
    stamp_t hides = 0; ///< it is, but a horizon has passed its end

    stamp_t greatest() const { return (std::max)(drops, hides); }

    /// Looks at a state, with or without the delta, in O(|δ| log n). A type whose writes lose to
    /// a stamp has a member `find_overruling(delta, overruling&)`.
    template <class S>
    void add(const S& state, const S& delta) {
        if constexpr (wire::reflected<S>)
            wire::for_each_field<S>(
                [&]<class Field>(Field) { add(Field::get(state), Field::get(delta)); });
        else if constexpr (requires { state.find_overruling(delta, *this); })
            state.find_overruling(delta, *this);
    }
};

} // namespace joinery::crdt
