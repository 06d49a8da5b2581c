// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "compare_keys.hpp"

#include <cstddef>

namespace joinery::crdt::detail {

/// Finds ascending keys in an ordered_chunks: by one walk if they are many, else by a search for
/// each. Valid until the map changes.
template <class Map>
class ascending_search {
public:
    /// `keys` is how many will be asked for.
    ascending_search(const Map& map, std::size_t keys)
        : map_(&map), walks_(keys > 1 && map.worth_a_walk(keys)) {
        if (walks_) next_ = map.begin();
    }

    /// Null if the key is absent. Precondition: it is above the key of the call before.
    const Map::value_type* entry_of(const Map::key_type& key) {
        if (!walks_) return map_->entry_of(key);
        if (!is_next(key)) {
            next_.skip_to(key);
            if (!is_next(key)) return nullptr;
        }
        const auto* const found = &*next_;
        ++next_;
        return found;
    }

private:
    bool is_next(const Map::key_type& key) const {
        return next_ != map_->end() && detail::key_equal(next_->first, key);
    }

    const Map* map_;
    bool walks_;
    Map::const_iterator next_;
};

} // namespace joinery::crdt::detail
