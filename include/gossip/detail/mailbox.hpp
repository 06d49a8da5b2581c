// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/ring.hpp"
#include "../../containers/search_tree.hpp"
#include "../application_message.hpp"
#include "peer_table.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace joinery::gossip::detail {

/// Datagrams of the application or of handovers. They use a pair's link and bypass the send queue.
///
/// State      those that wait to be polled; the live members that take messages, by id.
/// Invariant  nothing is sent to a member that has not announced that it takes messages.
/// Cost       a copy and the link's code; O(log members), and O(members) for an unknown id.
template <class = void> // so that only a program with an engine compiles it
class mailbox {
public:
    explicit mailbox(kind of) : kind_(of) {}

    std::size_t room(peer_table& peers, crdt::replica_id of) {
        const member* to = find(peers, of);
        return to == nullptr ? 0 : room(peers, *to);
    }
    std::optional<outgoing> seal(peer_table& peers, crdt::replica_id of, bytes_view bytes,
                                 std::span<std::byte> buffer) {
        member* to = find(peers, of);
        if (to == nullptr) return std::nullopt;
        const link::end& self = peers.members.self.links.self;
        const std::size_t size = to->link.size_of(self, bytes) + 1;
        if (bytes.size() > room(peers, *to) || size > buffer.size()) return std::nullopt;
        peers.widen_path(*to);
        to->link.seal(self, static_cast<std::byte>(kind_), bytes, buffer.first(size));
        ++peers.stats.datagrams_out;
        peers.stats.bytes_out += size;
        peers.stats.bytes_out_by_kind[static_cast<std::size_t>(kind_)] += bytes.size() + 1;
        return outgoing{to->known.address, size, traffic_class::bulk};
    }
    void search_path(peer_table& peers, crdt::replica_id of) {
        if (const member* to = find(peers, of)) peers.search_path(*to);
    }

    void take(peer_table& peers, const member& from, bytes_view bytes) {
        const std::size_t most = capacity(peers);
        if (most == 0) return peers.refuse(receipt::status::unsupported);
        if (waiting_.size() >= most) return peers.refuse(receipt::status::oversized);
        letter& last = waiting_.next();
        last.from = from.known.id;
        last.bytes.assign(bytes.begin(), bytes.end());
        waiting_.push();
    }
    std::optional<application_message> poll() {
        if (waiting_.empty()) return std::nullopt;
        waiting_.pop(polled_);
        return application_message{polled_.from, polled_.bytes};
    }

private:
    struct letter {
        crdt::replica_id from;
        std::vector<std::byte> bytes;
    };

    std::size_t capacity(const peer_table& peers) const {
        if (kind_ == kind::application) return peers.settings.max_messages;
        return peers.members.self.handover != 0 ? 1 : 0; // a replica polls after each datagram
    }
    bool is_taken_by(const member& other) const {
        return kind_ == kind::application ? other.known.takes_messages : other.handover != 0;
    }
    static std::size_t room(const peer_table& peers, const member& to) {
        const std::size_t most = (std::min)(to.limit, peers.settings.max_datagram);
        return most - (std::min)(most, to.link.size_of(peers.members.self.links.self, {}) + 1);
    }
    member* find(peer_table& peers, crdt::replica_id id) {
        if (seen_ == peers.roster().changes())
            if (member* found = look_up(peers, id)) return found;
        seen_ = peers.roster().changes();
        takers_ = {};
        for (const member_id each : peers.roster().live()) {
            const peer& known = peers.find(each)->known;
            // After a restart two members can have one id for a while: the later one is there.
            if (is_taken_by(*peers.find(each)))
                takers_[known.id.value] = (std::max)(takers_[known.id.value], each);
        }
        return look_up(peers, id);
    }
    member* look_up(peer_table& peers, crdt::replica_id id) const {
        const auto at = takers_.find(id.value);
        member* found = at == takers_.end() ? nullptr : peers.find(at->second);
        return found != nullptr && found->known.id == id ? found : nullptr;
    }

    kind kind_;
    containers::ring<letter> waiting_;
    letter polled_;
    containers::tree_map<std::uint64_t, member_id, 128> takers_;
    std::uint64_t seen_ = 0; ///< changes of the roster
};

} // namespace joinery::gossip::detail
