// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../peer_table.hpp"
#include "leaves.hpp"
#include "overlay.hpp"
#include "relay.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The members that get this one's adverts.
///
/// A partial partition can cut a live member off from all who advertise to it. It then pulls after
/// a ping, and is grafted: it gets adverts for as long as it keeps pulling. They are late, so
/// the graft ends once the member has another source.
///
/// A leaf, such as the client of a star, may have no other source at all. So it is a neighbour too.
///
/// State      the neighbours in the overlay, and the leaves; at most one grafted member.
/// Source     grafting: Plumtree, Leitao et al. 2007.
class neighbourhood {
public:
    const std::vector<member_id>& neighbours(const peer_table& peers) {
        const roster& all = peers.roster();
        if (std::exchange(roster_changes_, all.changes()) == all.changes()) return neighbours_;
        overlay circles(peers.settings.fanout, peers.members.self.links.self.run,
                        peers.settings.zone);
        for (const member_id each : all.live())
            circles.add(each, all.find(each)->run, all.find(each)->known.zone);
        neighbours_ = circles.neighbours();
        std::erase_if(neighbours_, [&](member_id each) { return peers.is_leaf(each); });
        for (const member_id each : all.live())
            if (peers.is_leaf(each)) neighbours_.push_back(each);
        has_leaves_ = !neighbours_.empty() && peers.is_leaf(neighbours_.back());
        return neighbours_;
    }
    /// A leaf knows other members than this one does, so no spanning tree reaches it.
    bool has_leaves(const peer_table& peers) {
        neighbours(peers);
        return has_leaves_;
    }
    void on_ping(peer_table& peers, const member& from, std::uint32_t its_roster) {
        if (note_ping(peers, from, its_roster)) roster_changes_ = outdated;
    }
    /// Null if there is none.
    const member* grafted(peer_table& peers) const {
        return peers.now() < grafted_until_ ? peers.find(grafted_) : nullptr;
    }
    /// For the grafted member, once an interval: what had arrived two intervals ago.
    std::vector<item_range> late_adverts(const relay& held) {
        std::swap(delayed_[0], delayed_[1]);
        return std::exchange(delayed_[1], held.since(std::exchange(arrivals_, held.arrivals())));
    }
    void on_pull(peer_table& peers, const relay& held, const member& from) {
        const std::vector<member_id>& regular = neighbours(peers);
        if (std::find(regular.begin(), regular.end(), from.number) != regular.end()) return;
        if (grafted(peers) == nullptr) {
            delayed_ = {};
            arrivals_ = held.arrivals();
        }
        grafted_ = from.number;
        grafted_until_ = peers.now() + graft_intervals * peers.settings.interval;
    }

private:
    static constexpr int graft_intervals = 6;
    static constexpr std::uint64_t outdated = ~std::uint64_t{0};

    std::vector<member_id> neighbours_;
    std::uint64_t roster_changes_ = outdated;
    bool has_leaves_ = false;
    member_id grafted_ = nobody;
    time_point grafted_until_ = (time_point::min)();
    std::array<std::vector<item_range>, 2> delayed_; ///< the older first
    std::uint64_t arrivals_ = 0;                     ///< of the relay, when the newer was taken
};

} // namespace joinery::gossip::detail
