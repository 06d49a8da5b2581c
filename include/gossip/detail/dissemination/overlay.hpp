// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../wire/hash.hpp"
#include "../datagram/member.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::gossip::detail {

/// Whom a member tells news first: who comes after it in several circles of all members, each in an
/// order that hashes of the runs give. Members that know the same members have the same circles,
/// so each is told as often as there are circles, and news reaches all.
///
/// In a small zone, circles would often give the same neighbour, and a member could depend on one
/// other. There the neighbours are instead the first, second, fourth and so on in the first circle.
///
/// State      own place; the other members, and those of them in the own zone.
/// Invariant  all but the first circle are of the own zone, if it has other members.
/// Cost       O(circles members).
/// Source     expander of K circles: Suresh et al. 2018 (Rapid).
class overlay {
public:
    overlay(std::size_t circles, std::uint64_t run, std::string_view zone)
        : circles_(circles), own_(run), zone_(zone) {}

    void add(member_id whom, std::uint64_t run, std::string_view zone) {
        all_.push_back({whom, run});
        if (zone_.empty() || zone == zone_) close_.push_back({whom, run});
    }
    /// The neighbours, each once.
    std::vector<member_id> neighbours() const {
        std::vector<member_id> made;
        for (std::size_t circle = 0; circle < circles_ && !all_.empty(); ++circle) {
            const member_id next = circle == 0 ? successor(all_, 0, 1) : close_neighbour(circle);
            if (std::find(made.begin(), made.end(), next) == made.end()) made.push_back(next);
        }
        return made;
    }

private:
    static constexpr std::size_t few = 10; ///< other members of a small zone

    struct other {
        member_id whom = nobody;
        std::uint64_t run = 0;
    };
    using others = containers::column<other>;

    member_id close_neighbour(std::size_t circle) const {
        const others& among = close_.empty() ? all_ : close_;
        if (among.size() > few) return successor(among, circle, 1);
        // Without other zones, the first circle has taken the first step already.
        const std::size_t power = among.size() == all_.size() ? circle : circle - 1;
        return successor(among, 0, std::size_t{1} << (std::min)(power, few));
    }
    /// The member so many steps behind this one, or the last.
    member_id successor(others among, std::size_t circle, std::size_t steps) const {
        const auto distance = [&](const other& to) {
            return wire::mix(to.run, circle + 1) - wire::mix(own_, circle + 1) - 1;
        };
        auto* found = among.begin() + ((std::min)(steps, among.size()) - 1);
        std::nth_element(among.begin(), found, among.end(),
                         [&](const other& a, const other& b) { return distance(a) < distance(b); });
        return found->whom;
    }

    std::size_t circles_;
    std::uint64_t own_;
    std::string zone_;
    others all_, close_;
};

} // namespace joinery::gossip::detail
