// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace joinery::crdt::detail {

/// Lets a type that holds a g_map change its entries directly.
struct map_access {
    template <class Map>
    static auto& values(Map& map) {
        return map.values_;
    }
    /// Makes such a change show in the map's footprint.
    template <class Map>
    static void count_write(Map& map) {
        map.writes_.add_one();
    }
};

} // namespace joinery::crdt::detail
