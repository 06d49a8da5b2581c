// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/ring.hpp"
#include "../../../containers/search_tree.hpp"
#include "../merger.hpp"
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
        if (at == transfers_.end() || at->second.nonce != request.nonce) {
            if (!may_begin(with, from, request))
                return with.peers.send(from, state_chunk{request.nonce});
            return begin(with, from, request);
        }
        transfer& its = at->second;
        its.heard = with.peers.now();
        for (; its.first < request.next && !its.unacknowledged.empty(); ++its.first) {
            its.bytes -= its.unacknowledged.front().bytes.size();
            its.unacknowledged.front() = {};
            its.unacknowledged.pop();
        }
        if (its.cursor.done() && its.unacknowledged.empty())
            transfers_.erase(at);
        else if (its.first == request.next)
            send_lost(with.peers, from, its, request);
    }

    void go_on(turn with) {
        served_.erase_if([&](const auto& each) { return each.second <= with.peers.now(); });
        transfers_.erase_if([&](auto& each) {
            transfer& its = each.second;
            const member* to = with.peers.find(each.first);
            if (to == nullptr || with.peers.now() > its.heard + patience * interval(with))
                return true;
            const bool is_full = its.bytes >= max_unacknowledged ||
                                 2 * its.unacknowledged.size() >= state_request::max_ahead;
            if (!its.cursor.done() && !is_full && with.peers.has_room(*to)) cut(with, *to, its);
            return false;
        });
    }
    /// After a failed allocation, which may have lost a record.
    void drop_all() noexcept { transfers_.clear(); }

private:
    static constexpr std::size_t max_transfers = 4;
    static constexpr unsigned max_tries = 4; ///< of a chunk, before the path may be too narrow
    static constexpr std::size_t least_record = 256;
    static constexpr std::size_t max_unacknowledged = std::size_t{8} << 20U;
    static constexpr std::size_t piece_bytes = std::size_t{32} << 10U; ///< to aim at
    static constexpr std::size_t max_entries = 2048;                   ///< of a piece
    static constexpr int patience = 25; ///< intervals without a request, and between two starts

    struct chunk {
        std::vector<std::byte> bytes;
        std::uint64_t index = 0, count = 0;
        std::uint64_t serial = 0;
        unsigned tries = 0;
    };
    struct transfer {
        std::uint32_t nonce = 0;
        std::size_t max_record = 0;
        time_point heard;
        crdt::detail::piece_cursor cursor;
        std::size_t entries = 16;       ///< of the next piece
        std::vector<std::byte> context; ///< at the start
        bool is_complete = true;
        containers::ring<chunk> unacknowledged;
        std::uint64_t first = 0; ///< the number of the oldest of these
        std::size_t bytes = 0;   ///< of all of them
        std::uint64_t serials = 0;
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
        its.nonce = request.nonce;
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
        const std::size_t room = peers.room(to) - state_chunk::overhead;
        const std::size_t count = (record.size() + room - 1) / room;
        for (std::size_t index = 0; index < count; ++index) {
            const bytes_view rest = bytes_view(record).subspan(index * room);
            const bytes_view part = rest.first((std::min)(room, rest.size()));
            its.unacknowledged.push({{part.begin(), part.end()}, index, count});
            its.bytes += part.size();
            send(peers, to, its, its.unacknowledged.size() - 1);
        }
        return true;
    }
    static void send(peer_table& peers, const member& to, transfer& its, std::size_t at) {
        chunk& one = its.unacknowledged[at];
        one.serial = its.serials++;
        if (++one.tries == max_tries) peers.search_path(to);
        const std::uint64_t mark = mark_of(to, its, at);
        peers.send(
            to, state_chunk{its.nonce, one.serial, its.first + at, one.index, one.count, one.bytes},
            traffic_class::bulk, {&mark, 1});
    }
    static std::uint64_t mark_of(const member& to, const transfer& its, std::size_t at) {
        return sent_marks::of(to.number, its.nonce, its.first + at);
    }
    static void send_lost(peer_table& peers, const member& to, transfer& its,
                          const state_request& request) {
        const std::size_t size = its.unacknowledged.size();
        const auto waits = [&](std::size_t at) {
            return peers.payload.marks.waits(mark_of(to, its, at));
        };
        std::size_t at = 0, sent = 0; // ranges ascend, or the rest is ignored
        for (const byte_range& range : request.missing) {
            if (range.offset < at || range.offset >= size) break;
            at = wire::as_size(range.offset);
            const auto end = at + wire::as_size(std::min<std::uint64_t>(range.length, size - at));
            for (; at < end && sent < dissemination::max_replies; ++at) {
                if (its.unacknowledged[at].serial >= request.seen || waits(at)) continue;
                send(peers, to, its, at);
                ++sent;
            }
        }
        // The arrival of the last one shows what else of the tail is lost.
        if (request.is_idle != 0 && sent == 0 && size != 0 && !waits(size - 1))
            send(peers, to, its, size - 1);
    }

    containers::tree_map<member_id, transfer> transfers_;
    containers::tree_map<member_id, time_point> served_; ///< and when each may begin again
};

} // namespace joinery::gossip::detail
