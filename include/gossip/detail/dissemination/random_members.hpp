// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../peer_table.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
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

/// At most `most` live members at random, from each zone in turn. The other zones begin.
inline std::vector<member_id> members_across_zones(peer_table& peers, std::size_t most) {
    std::vector<member_id> left = peers.roster().live();
    for (std::size_t end = left.size(); end > 1; --end)
        std::swap(left[end - 1], left[peers.chance().below(end)]);
    std::vector<member_id> chosen;
    containers::tree_set<std::string> zones; // that have had their turn in this round
    zones.insert(peers.settings.zone);
    for (; chosen.size() < (std::min)(most, left.size()); zones.clear())
        for (member_id& each : left) {
            if (each == nobody || chosen.size() == most) continue;
            if (zones.insert(peers.find(each)->known.zone).second)
                chosen.push_back(std::exchange(each, nobody));
        }
    return chosen;
}

} // namespace joinery::gossip::detail
