// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/fields.hpp"

#include <utility>

namespace joinery::gossip::detail {

/// Moves the replicated fields of `source` into `target`. Local members keep their values, also in
/// nested structs.
template <class State>
void assign_fields(State& target, State& source) {
    if constexpr (wire::reflected<State>) {
        wire::for_each_field<State>([&]<class Field>(Field) {
            detail::assign_fields(Field::get(target), Field::get(source));
        });
    } else {
        target = std::move(source);
    }
}

} // namespace joinery::gossip::detail
