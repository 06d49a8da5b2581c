// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/error.hpp"
#include "../../crdt/replica_id.hpp"

namespace joinery::gossip::detail {

/// Calls f(id), which writes under that id. If others claim all numbers of it, so that f has none
/// left, it is called with other(), which `id` then becomes.
template <class Other, class F>
auto write_under(crdt::replica_id& id, const Other& other, F&& f) {
    try {
        return f(id);
    } catch (const crdt::counter_exhausted&) {
        const crdt::replica_id fresh = other();
        auto made = f(fresh);
        id = fresh;
        return made;
    }
}

} // namespace joinery::gossip::detail
