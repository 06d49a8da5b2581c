// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/peer.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::stream::detail {

/// Maps the source address of a datagram to a member. The two differ behind NAT or on a dual-stack
/// socket, so the mapping is learned from the member's gossip.
///
/// State      the addresses of the live members, and at most one other source for each.
/// Invariant  responses go only to an address that the engine has verified, never to a source.
class sender_map {
public:
    void set_members(std::span<const gossip::peer> members) {
        addresses_.clear();
        for (const gossip::peer& each : members)
            if (each.live()) addresses_.insert(each.address);
        std::erase_if(sources_,
                      [&](auto& one) { return !addresses_.contains(one.second.address); });
    }

    /// To be called after each datagram that the engine has accepted.
    void learn_source(std::string_view source, const auto& engine, gossip::time_point now) {
        // The sender is the member that was heard just now, unless another datagram came then too.
        if (std::exchange(last_datagram_, now) >= now || addresses_.contains(source)) return;
        const auto known = sources_.find(source);
        if (known != sources_.end() && now < known->second.since + std::chrono::seconds(1)) return;
        auto heard = engine.members();
        std::erase_if(heard, [&](const gossip::peer& each) { return each.last_heard != now; });
        if (heard.size() != 1) return;
        std::erase_if(sources_, [&](auto& one) { return one.second.address == heard[0].address; });
        sources_[std::string(source)] = {heard[0].address, now};
    }

    /// The address of the member that sends from a source; null if there is none.
    const std::string* find(std::string_view source) const {
        if (const auto at = addresses_.find(source); at != addresses_.end()) return &*at;
        const auto at = sources_.find(source);
        return at == sources_.end() ? nullptr : &at->second.address;
    }

private:
    struct member {
        std::string address;
        gossip::time_point since;
    };

    std::set<std::string, std::less<>> addresses_;
    std::map<std::string, member, std::less<>> sources_;
    gossip::time_point last_datagram_ = (gossip::time_point::min)();
};

} // namespace joinery::stream::detail
