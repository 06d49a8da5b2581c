// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "merger.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The messages by which blobs travel: an offer, requests for ranges, and pieces. It has no state
/// of its own; see blobs.
template <class = void> // so that only a program with an engine compiles it
struct blob_exchange {
    static void handle(peer_table& peers, const member& from, const offer_message& message) {
        if (!peers.blobs.acceptable(message.length))
            return peers.refuse(receipt::status::oversized);
        if (!peers.blobs.accept(message, from.number)) return;
        ++peers.stats.blobs_received;
        fetch_more(peers, message.digest);
    }
    static void handle(peer_table& peers, const member& from, const want_message& message) {
        const bytes_view whole = peers.blobs.find(message.digest);
        const std::size_t most = peers.room(from) - piece_message::overhead;
        const std::size_t max_pieces =
            dissemination::max_replies * (peers.room() / peers.room(from));
        std::size_t sent = 0;
        for (const byte_range& each : message.ranges) {
            if (each.offset >= whole.size() || each.length == 0) continue;
            const std::uint64_t end =
                each.offset + std::min<std::uint64_t>(each.length, whole.size() - each.offset);
            // The path back may be narrower than the member knows.
            for (std::uint64_t offset = each.offset; offset < end; offset += most) {
                if (sent++ == max_pieces) return;
                const std::uint64_t mark = sent_marks::of(from.number, message.digest.lo, offset);
                if (peers.payload.marks.waits(mark)) continue;
                const bytes_view piece =
                    whole.subspan(offset, std::min<std::uint64_t>(most, end - offset));
                if (piece_message::overhead + piece.size() > peers.members.self.sure_room() &&
                    peers.payload.marks.has_left(mark))
                    peers.search_path(from);
                ++peers.stats.blob_pieces_sent;
                peers.send(from, piece_message{message.digest, offset, piece}, traffic_class::bulk,
                           {&mark, 1});
            }
        }
    }
    /// The message that the piece completes; no bytes if there is none.
    static std::vector<std::byte> take(turn with, const member& from, const piece_message& piece) {
        peer_table& peers = with.peers;
        std::vector<std::byte> whole;
        const auto made = peers.blobs.take(piece, whole, deadline(peers));
        if (made == blobs::progress::useless) return {};
        peers.record_of(from).sent_piece = peers.now();
        with.dissemination.pulls.note_progress(from.number, peers.now());
        if (made == blobs::progress::more) fetch_more(peers, piece.digest);
        peers.blobs.hurry_after(piece, peers.now() + peers.settings.interval / 4);
        if (made == blobs::progress::wrong) ++peers.stats.blobs_failed;
        if (made != blobs::progress::complete) return {};
        ++peers.stats.blobs_verified;
        return whole;
    }
    static void fetch_overdue(peer_table& peers) {
        const auto is_busy = [&](member_id source) {
            const member* its = peers.find(source);
            return its != nullptr &&
                   peers.record_of(*its).sent_piece + peers.settings.interval > peers.now();
        };
        std::size_t given_up = 0;
        for (const wire::digest& each :
             peers.blobs.overdue(peers.now(), given_up, is_busy, deadline(peers))) {
            ++peers.stats.blob_retries;
            member* from = fetch_more(peers, each);
            if (from != nullptr && !is_busy(from->number)) peers.search_path(*from);
        }
        peers.stats.blobs_given_up += given_up;
    }

private:
    /// Each source may be the nearest, so it is that of a stranger.
    static time_point deadline(const peer_table& peers) {
        return peers.now() + 2 * peers.settings.interval;
    }
    /// Who was asked last; null if nobody.
    static member* fetch_more(peer_table& peers, const wire::digest& digest) {
        // Pieces must fit the path MTU.
        const std::size_t room =
            (std::min)(peers.room(), std::size_t{1000}) - piece_message::overhead;
        member* to = nullptr;
        while (auto next =
                   peers.blobs.next_question(digest, room, deadline(peers), peers.chance())) {
            to = peers.members.self.find(next->to); // one that has left may still serve
            if (to != nullptr) peers.send(*to, want_message{digest, std::move(next->ranges)});
        }
        return to;
    }
};

} // namespace joinery::gossip::detail
