// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../peer_table.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <vector>

namespace joinery::gossip::detail {

/// At most `most` live members at random. The first may be anywhere, so that news crosses zones; of
/// the others most are in `zone`, if there are any.
inline std::vector<member_id> random_members(peer_table& peers, std::size_t most,
                                             std::string_view zone) {
    const auto& live = peers.roster().live();
    std::vector<member_id> chosen;
    most = (std::min)(most, live.size());
    for (std::size_t tries = 16 * most; tries > 0 && chosen.size() < most; --tries) {
        member_id each = live[peers.chance().below(live.size())];
        for (int again = 0; again < 4 && !chosen.empty() && !zone.empty(); ++again) {
            if (peers.find(each)->known.zone == zone) break;
            each = live[peers.chance().below(live.size())];
        }
        if (std::find(chosen.begin(), chosen.end(), each) == chosen.end()) chosen.push_back(each);
    }
    return chosen;
}

/// The same for this member's zone.
inline std::vector<member_id> random_members(peer_table& peers, std::size_t most) {
    return random_members(peers, most, peers.settings.zone);
}

} // namespace joinery::gossip::detail
