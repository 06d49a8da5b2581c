// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../datagram/message.hpp"

#include <algorithm>
#include <cstddef>
#include <vector>

// Operations on the list of what one member has advertised.
namespace joinery::gossip::detail::advert_list {

/// All ranges are searched whenever the member advertises more.
inline constexpr std::size_t max_size = 256;

inline void shorten(std::vector<item_range>& adverts) {
    if (adverts.size() <= max_size) return;
    adverts.resize(max_size);
    adverts.shrink_to_fit();
}

/// Joins ranges that touch. A full list drops its oldest.
inline void add(std::vector<item_range>& adverts, const std::vector<item_range>& ranges) {
    for (const item_range& each : ranges) {
        const auto touches = [&](const item_range& other) {
            return other.origin == each.origin && other.lo <= each.hi + 1 &&
                   each.lo <= other.hi + 1;
        };
        const auto known = std::find_if(adverts.begin(), adverts.end(), touches);
        if (known == adverts.end()) {
            adverts.push_back(each);
            if (adverts.size() > max_size) adverts.erase(adverts.begin());
            continue;
        }
        known->lo = (std::min)(known->lo, each.lo);
        known->hi = (std::max)(known->hi, each.hi);
    }
}

/// The member has evicted this item, and so the older ones of its origin too.
inline void drop_upto(std::vector<item_range>& adverts, const item_key& key) {
    std::erase_if(adverts, [&](item_range& each) {
        if (each.origin != key.origin || each.lo > key.sequence) return false;
        if (each.hi <= key.sequence) return true;
        each.lo = key.sequence + 1;
        return false;
    });
}

} // namespace joinery::gossip::detail::advert_list
