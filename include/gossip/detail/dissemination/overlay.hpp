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
/// State      own place; the nearest member behind it in each circle.
/// Invariant  all but the first circle are of the own zone, if it has other members.
/// Cost       add O(circles).
/// Source     expander of K circles: Suresh et al. 2018 (Rapid).
class overlay {
public:
    overlay(std::size_t circles, std::uint64_t run, std::string_view zone)
        : own_(run), zone_(zone), next_(circles) {}

    void add(member_id whom, std::uint64_t run, std::string_view zone) {
        const bool close = zone_.empty() || zone == zone_;
        for (std::size_t circle = 0; circle < next_.size(); ++circle) {
            const std::uint64_t distance = place(run, circle) - place(own_, circle) - 1;
            neighbour& known = next_[circle];
            const bool by_zone = circle > 0 && close != known.close;
            if (known.whom == nobody || (by_zone ? close : distance < known.distance))
                known = {whom, distance, close};
        }
    }
    /// The neighbours, each once.
    std::vector<member_id> neighbours() const {
        std::vector<member_id> made;
        for (const neighbour& each : next_)
            if (each.whom != nobody && std::find(made.begin(), made.end(), each.whom) == made.end())
                made.push_back(each.whom);
        return made;
    }

private:
    struct neighbour {
        member_id whom = nobody;
        std::uint64_t distance = 0;
        bool close = false;
    };

    static std::uint64_t place(std::uint64_t run, std::size_t circle) {
        return wire::mix(run, circle + 1);
    }

    std::uint64_t own_;
    std::string zone_;
    containers::column<neighbour> next_;
};

} // namespace joinery::gossip::detail
