// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../wire/hash.hpp"
#include "../peer_table.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

/// A member's place in the spanning tree. The tree is a heap of all members in the order of their
/// runs, so members that know the same members agree on it without a message.
///
/// Cost       O(members log members) to make; O(log members) an origin.
class tree_view {
public:
    static constexpr std::size_t least_members = 5, max_children = 10;

    tree_view() = default;
    /// There is no tree unless all members take part, and are in one zone.
    explicit tree_view(const peer_table& peers) {
        const this_member& self = peers.members.self;
        if (!takes_part(self.capabilities) || peers.members.live_count() + 1 < least_members)
            return;
        containers::column<node> nodes;
        nodes.push_back({self.links.self.run, peers.self, nobody});
        for (const member_id number : peers.roster().live()) {
            const member& each = *peers.roster().find(number);
            if (!takes_part(each.capabilities) || each.known.zone != peers.settings.zone) return;
            nodes.push_back({each.run, each.known.id, number});
            nearest = (std::min)(nearest, each.known.round_trip);
        }
        std::sort(nodes.begin(), nodes.end());
        std::uint64_t sum = 0;
        for (std::size_t place = 0; place < nodes.size(); ++place) {
            sum += wire::mix(nodes[place].run, nodes[place].id.value);
            ids_.push_back(nodes[place].id);
            if (nodes[place].number == nobody) find_neighbours(nodes, place);
        }
        std::sort(ids_.begin(), ids_.end());
        hash = sum | 1U;
    }

    /// 0: there is no tree. It is this long since a collision would put wrong ids into deltas.
    std::uint64_t hash = 0;
    member_id parent = nobody;
    std::vector<member_id> children;
    duration nearest = (duration::max)(); ///< the round trip to any member
    int depth = 0;                        ///< edges to the root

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
        std::uint64_t run = 0;
        crdt::replica_id id;
        member_id number = nobody;

        bool operator<(const node& other) const { return run < other.run; }
    };

    static bool takes_part(std::uint64_t capabilities) {
        return (capabilities & capability::spanning_tree) != 0;
    }
    void find_neighbours(const containers::column<node>& nodes, std::size_t place) {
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
