// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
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
/// That circle may also enter or leave a small zone only once. A member whose successor would be
/// the only way onwards therefore has its second successor as a neighbour too.
///
/// State      own place; the other members, and those of them in the own zone.
/// Invariant  all but the first circle are of the own zone, if it has other members.
/// Cost       O(circles members); with zones also O(members log members).
/// Source     expander of K circles: Suresh et al. 2018 (Rapid).
class overlay {
public:
    overlay(std::size_t circles, std::uint64_t run, std::string_view zone)
        : circles_(circles), own_(run), zone_(zone) {}

    void add(member_id whom, std::uint64_t run, std::string_view zone) {
        all_.push_back({whom, run, hash_of(zone)});
        if (zone_.empty() || zone == zone_) close_.push_back(all_.back());
    }
    /// The neighbours, each once.
    std::vector<member_id> neighbours() const {
        std::vector<member_id> made;
        if (all_.empty()) return made;
        const auto take = [&](const other& next) {
            if (std::find(made.begin(), made.end(), next.whom) == made.end())
                made.push_back(next.whom);
        };
        const bool needs_second = circles_ > 1 && !has_detour();
        // A member that is alone in its zone can spare a random circle for that.
        const bool can_spare = close_.empty() && all_.size() > few && circles_ > 2;
        const std::size_t circles = needs_second && can_spare ? circles_ - 1 : circles_;
        for (std::size_t circle = 0; circle < circles; ++circle)
            take(circle == 0 ? successor(all_, 0, 1) : close_neighbour(circle));
        if (needs_second) take(successor(all_, 0, 2));
        return made;
    }

private:
    static constexpr std::size_t few = 10; ///< other members of a small zone

    struct other {
        member_id whom = nobody;
        std::uint64_t run = 0;
        std::uint64_t zone = 0; ///< a hash of its name
    };
    using others = containers::column<other>;

    static std::uint64_t hash_of(std::string_view zone) {
        return wire::content_hash64(bytes_of(zone));
    }
    /// Whether news reaches the second successor without the first: forwards along the first
    /// circle, and back within any zone.
    bool has_detour() const {
        if (close_.size() == all_.size()) return true;
        containers::tree_map<std::uint64_t, std::uint64_t> zones; // by distance
        for (const other& each : all_) zones[distance(each, 0)] = each.zone;
        zones.erase(zones.begin());
        containers::tree_map<std::uint64_t, std::uint64_t> last_of_zone;
        for (const auto& [place, zone] : zones) last_of_zone[zone] = place;
        // News reaches the second successor from all members up to here.
        std::uint64_t reach = zones.empty() ? 0 : zones.begin()->first;
        for (const auto& [place, zone] : zones) {
            if (place > reach) break;
            if (zone == hash_of(zone_)) return true;
            reach = (std::max)(reach, last_of_zone.at(zone));
        }
        return false;
    }
    std::uint64_t distance(const other& to, std::size_t circle) const {
        return wire::mix(to.run, circle + 1) - wire::mix(own_, circle + 1) - 1;
    }
    other close_neighbour(std::size_t circle) const {
        const others& among = close_.empty() ? all_ : close_;
        if (among.size() > few) return successor(among, circle, 1);
        // Without other zones, the first circle has taken the first step already.
        const std::size_t power = among.size() == all_.size() ? circle : circle - 1;
        return successor(among, 0, std::size_t{1} << (std::min)(power, few));
    }
    /// The member so many steps behind this one, or the last.
    other successor(others among, std::size_t circle, std::size_t steps) const {
        auto* found = among.begin() + ((std::min)(steps, among.size()) - 1);
        std::nth_element(among.begin(), found, among.end(), [&](const other& a, const other& b) {
            return distance(a, circle) < distance(b, circle);
        });
        return *found;
    }

    std::size_t circles_;
    std::uint64_t own_;
    std::string zone_;
    others all_, close_;
};

} // namespace joinery::gossip::detail
