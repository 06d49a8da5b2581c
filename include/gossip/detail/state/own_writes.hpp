// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/detail/shared/estate.hpp"
#include "../datagram/layout.hpp"

namespace joinery::gossip::detail {

/// Whether a delta, encoded as `bytes`, has writes of `id` that the state lacks. It sees them in
/// the types that crdt::renamed knows.
template <class State>
bool brings_writes_of(crdt::replica_id id, const State& state, const State& delta,
                      bytes_view bytes) {
    const crdt::replica_id marker{~id.value};
    if (!crdt::detail::mentions_id(bytes, id) || crdt::detail::mentions_id(bytes, marker))
        return false;
    const State marked = crdt::renamed(crdt::difference(delta, state), state, id, marker);
    return crdt::detail::mentions_id(wire::encode_nested(marked), marker);
}

} // namespace joinery::gossip::detail
