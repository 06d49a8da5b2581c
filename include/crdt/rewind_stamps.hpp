// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/fields.hpp"

#include <cstdint>

namespace joinery::crdt {

/// Sets the stamps and horizons that are later than `now_ms` back to it, in lww_register, lww_map
/// and expiring_map, also inside structs and g_map. This is no update: a merge with the former
/// state undoes it, so the result has to replace every replica.
template <class S>
void rewind_stamps(S& state, std::uint64_t now_ms) {
    if constexpr (wire::reflected<S>)
        wire::for_each_field<S>(
            [&]<class Field>(Field) { crdt::rewind_stamps(Field::get(state), now_ms); });
    else if constexpr (requires { state.rewind_stamps(now_ms); })
        state.rewind_stamps(now_ms);
}

} // namespace joinery::crdt
