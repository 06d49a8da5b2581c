// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../merger.hpp"
#include "record_outbox.hpp"
#include "transfer_message.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Sends the whole state, piece by piece, to members that ask for it.
///
/// State      for each of a few members: how far the state is cut; the context at the start; the
///            chunks that are not acknowledged.
/// Invariant  a piece is cut only when the member's lane has room, so the path sets the pace.
/// Cost       a call cuts one piece for each member. The start and the end copy the context.
template <class = void> // so that only a program with an engine compiles it
class state_sender {
public:
    void handle(turn with, member& from, const state_request& request) {
        auto at = transfers_.find(from.number);
        if (at == transfers_.end() || at->second.outbox.nonce() != request.nonce) {
            if (!may_begin(with, from, request))
                return with.peers.send(from, state_chunk{request.nonce});
            return begin(with, from, request);
        }
        transfer& its = at->second;
        its.heard = with.peers.now();
        its.outbox.on_ack(with.peers, from, request);
        if (its.cursor.done() && its.outbox.empty()) transfers_.erase(at);
    }

    void go_on(turn with) {
        served_.erase_if([&](const auto& each) { return each.second <= with.peers.now(); });
        transfers_.erase_if([&](auto& each) {
            transfer& its = each.second;
            const member* to = with.peers.find(each.first);
            if (to == nullptr || with.peers.now() > its.heard + patience * interval(with))
                return true;
            flush(with.peers, *to, its);
            if (!its.cursor.done() && !its.outbox.is_full() && with.peers.has_room(*to))
                cut(with, *to, its);
            return false;
        });
    }
    bool serves(member_id whom) const { return transfers_.contains(whom); }
    /// After a failed allocation, which may have lost a record.
    void drop_all() noexcept { transfers_.clear(); }

private:
    static constexpr std::size_t max_transfers = 4;
    static constexpr std::size_t least_record = 256;
    static constexpr std::size_t piece_bytes = std::size_t{32} << 10U; ///< to aim at
    static constexpr std::size_t max_entries = 2048;                   ///< of a piece
    static constexpr int patience = 25; ///< intervals without a request, and between two starts

    struct transfer {
        record_outbox<state_chunk> outbox;
        std::size_t max_record = 0;
        time_point heard;
        crdt::detail::piece_cursor cursor;
        std::size_t entries = 16;       ///< of the next piece
        std::vector<std::byte> context; ///< at the start
        bool is_complete = true;
    };

    static duration interval(turn with) { return with.peers.settings.interval; }

    bool may_begin(turn with, const member& to, const state_request& request) const {
        return request.next == 0 && request.max_record >= least_record &&
               transfers_.size() < max_transfers && to.schema == with.peers.members.self.schema &&
               !served_.contains(to.number);
    }
    void begin(turn with, const member& to, const state_request& request) {
        served_[to.number] = with.peers.now() + patience * interval(with);
        transfer& its = transfers_[to.number] = {};
        its.outbox = record_outbox<state_chunk>(request.nonce);
        its.max_record = wire::as_size(
            std::min<std::uint64_t>(request.max_record, with.peers.settings.max_blob));
        its.heard = with.peers.now();
        its.context = with.state.dots_beyond({});
        wire::writer covered;
        putter{covered}.part(covered_items{with.dissemination.relay.last_received()});
        add(with.peers, to, its, record_kind::covered, covered.bytes());
    }
    void cut(turn with, const member& to, transfer& its) {
        std::size_t bytes = 0;
        const std::size_t room =
            std::clamp<std::size_t>(its.max_record, least_record, 4 * piece_bytes);
        with.state.cut_piece(its.cursor, its.entries, room, [&](bytes_view part, bool cancels) {
            bytes += part.size();
            if (!add(with.peers, to, its, cancels ? record_kind::cancelled : record_kind::live,
                     part))
                its.is_complete = false;
        });
        its.entries = std::clamp<std::size_t>(its.entries * piece_bytes / (bytes + 1), 1,
                                              (std::min)(4 * its.entries, max_entries));
        if (!its.cursor.done()) return;
        if (!its.is_complete ||
            !add(with.peers, to, its, record_kind::end, with.state.dots_beyond(its.context)))
            add(with.peers, to, its, record_kind::incomplete, {});
    }
    /// False if it is too large.
    static bool add(peer_table& peers, const member& to, transfer& its, record_kind what,
                    bytes_view body) {
        if (body.size() > its.max_record) return false;
        std::vector<std::byte> record{static_cast<std::byte>(what)};
        record.insert(record.end(), body.begin(), body.end());
        its.outbox.add(peers, to, record);
        flush(peers, to, its);
        return true;
    }
    /// On a slow link, a whole piece would wait in the lane until it is dropped for its age.
    static void flush(peer_table& peers, const member& to, transfer& its) {
        while (its.outbox.has_unsent() && (!peers.payload.is_slow(to.number) || peers.has_room(to)))
            its.outbox.send_next(peers, to);
    }

    containers::tree_map<member_id, transfer> transfers_;
    containers::tree_map<member_id, time_point> served_; ///< and when each may begin again
};

} // namespace joinery::gossip::detail
