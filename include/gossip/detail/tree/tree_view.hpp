// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../wire/hash.hpp"
#include "../peer_table.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace joinery::gossip::detail {

/// A member's place in the spanning tree. Each zone has a heap of its members in the order of their
/// runs, and the roots of the zones are linked to each other. So members that know the same members
/// agree on the tree without a message, and an item enters each zone once.
///
/// Cost       O(members log members) to make; O(log members) an origin.
class tree_view {
public:
    static constexpr std::size_t least_members = 5, max_children = 10, max_zones = 16;

    tree_view() = default;
    /// There is no tree unless all members take part.
    explicit tree_view(const peer_table& peers) {
        const this_member& self = peers.members.self;
        if (peers.members.live_count() + 1 < least_members) return;
        std::uint64_t common = self.capabilities;
        containers::column<node> nodes;
        nodes.push_back({peers.settings.zone, self.links.self.run, peers.self, nobody});
        for (const member_id number : peers.roster().live()) {
            const member& each = *peers.roster().find(number);
            common &= each.capabilities;
            nodes.push_back({each.known.zone, each.run, each.known.id, number});
            nearest = (std::min)(nearest, each.known.round_trip);
        }
        if ((common & capability::spanning_tree) == 0) return;
        std::sort(nodes.begin(), nodes.end());
        const auto zones = split_by_zone(nodes);
        if (zones.size() > max_zones) return;
        find_neighbours(zones, peers.settings.zone);
        has_zones = zones.size() > 1;
        for (const node& each : nodes) {
            hash += wire::mix(each.run, each.id.value);
            ids_.push_back(each.id);
        }
        std::sort(ids_.begin(), ids_.end());
        hash |= 1U;
    }

    /// 0: there is no tree. It is this long since a collision would put wrong ids into deltas.
    std::uint64_t hash = 0;
    member_id parent = nobody;
    std::vector<member_id> children;
    std::vector<member_id> other_roots;   ///< if this member is the root of its zone
    duration nearest = (duration::max)(); ///< the round trip to any member
    int depth = 0;                        ///< edges to the root of the zone
    bool has_zones = false;

    bool is_other_root(member_id other) const {
        return std::find(other_roots.begin(), other_roots.end(), other) != other_roots.end();
    }

    /// A member's id is written as its rank, mostly in one byte.
    void write_origin(wire::writer& w, crdt::replica_id origin) const {
        const auto* found = std::lower_bound(ids_.begin(), ids_.end(), origin);
        if (found != ids_.end() && *found == origin)
            return w.varint(static_cast<std::uint64_t>(found - ids_.begin()) + 1);
        w.varint(0);
        origin.write(w);
    }
    crdt::replica_id read_origin(wire::reader& r) const {
        crdt::replica_id origin;
        const std::uint64_t rank = r.varint();
        if (rank == 0)
            origin.read(r);
        else if (rank <= ids_.size())
            origin = ids_[wire::as_size(rank - 1)];
        else
            r.fail(wire::errc::bad_value);
        return origin;
    }

private:
    struct node {
        std::string_view zone;
        std::uint64_t run = 0;
        crdt::replica_id id;
        member_id number = nobody;

        bool operator<(const node& other) const {
            return zone != other.zone ? zone < other.zone : run < other.run;
        }
    };
    using heap = std::span<const node>;

    static containers::column<heap> split_by_zone(const containers::column<node>& sorted) {
        containers::column<heap> zones;
        const node* first = sorted.begin();
        for (const node* next = first + 1; first != sorted.end(); ++next)
            if (next == sorted.end() || next->zone != first->zone) {
                zones.push_back(heap(first, next));
                first = next;
            }
        return zones;
    }
    void find_neighbours(const containers::column<heap>& zones, std::string_view home) {
        for (const heap nodes : zones)
            for (std::size_t place = 0; place < nodes.size(); ++place)
                if (nodes[place].number == nobody) find_neighbours(nodes, place);
        for (const heap nodes : zones)
            if (parent == nobody && nodes[0].zone != home) other_roots.push_back(nodes[0].number);
    }
    void find_neighbours(heap nodes, std::size_t place) {
        if (place != 0) parent = nodes[(place - 1) / max_children].number;
        for (std::size_t above = place; above != 0; above = (above - 1) / max_children) ++depth;
        const std::size_t first = place * max_children + 1;
        for (std::size_t each = first; each < (std::min)(first + max_children, nodes.size());
             ++each)
            children.push_back(nodes[each].number);
    }

    containers::column<crdt::replica_id> ids_; ///< sorted
};

} // namespace joinery::gossip::detail
