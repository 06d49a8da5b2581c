// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../merger.hpp"
#include "reassembly.hpp"
#include "transfer_message.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Fetches the whole state of a member that has far more entries.
///
/// Live dots are merged as they come. Cancellations wait until all pieces are here and the context
/// has the guard, since what replaced a dot may have landed behind the source's cursor.
///
/// State      one transfer: its source, its chunks, the cancellations that wait.
/// Invariant  repair with other members waits only while the state grows fast enough to equal
///            theirs within max_periods. What a failed transfer has brought stays; its
///            cancellations are left to repair.
/// Cost       a datagram merges one record at most.
template <class = void> // so that only a program with an engine compiles it
class state_receiver {
public:
    /// Whose state is here now, and where that member stood at the start.
    struct completion {
        member_id from = nobody;
        standing stand;
    };

    bool is_idle() const { return !transfer_; }
    bool is_receiving() const { return transfer_ && !transfer_->has_all; }
    /// Meanwhile the context has a gap for each cancellation, and is not worth comparing.
    bool hides_context(const state_port& state) const {
        return transfer_ && (transfer_->has_all || state.size() <= transfer_->reach);
    }
    time_point next_deadline() const {
        return transfer_ ? transfer_->next_request : (time_point::max)();
    }

    /// Precondition: is_idle().
    void begin(turn with, const member& other, const standing& theirs) {
        peer_table& peers = with.peers;
        transfer_.emplace();
        transfer_->source = {other.number, theirs};
        transfer_->nonce = static_cast<std::uint32_t>(peers.chance().next());
        transfer_->heard = peers.now();
        transfer_->deadline = peers.now() + patience * peers.settings.interval;
        transfer_->most_entries = with.state.size();
        peers.schedule.on_transfer_progress(other.number, transfer_->reach);
        with.dissemination.relay.begin_with_state();
        request(peers, other);
    }

    void handle(turn with, member& from, const state_chunk& chunk) {
        if (!is_receiving() || from.number != transfer_->source.from ||
            chunk.nonce != transfer_->nonce)
            return;
        transfer& its = *transfer_;
        if (!its.chunks.has(chunk.number)) its.heard = with.peers.now();
        its.serials = (std::max)(its.serials, chunk.serial + 1);
        if (std::exchange(its.idle, 0) > 1)
            its.next_request = (std::min)(its.next_request, with.peers.now() + period(from));
        std::vector<std::byte> record;
        const auto made = its.chunks.take(chunk, with.peers.settings.max_blob, record);
        if (made == reassembly::outcome::invalid) return give_up(with);
        if (made == reassembly::outcome::complete && !take(with, from, chunk, record))
            return give_up(with);
        if (its.chunks.next() < its.end) return;
        request(with.peers, from); // so that the source can forget it
        its.has_all = true;
        with.peers.report(incident::transfer_ended); // repair brings what changed meanwhile
        its.deadline = with.peers.now() + 2 * patience * with.peers.settings.interval;
        if (!its.is_complete) give_up(with);
    }

    /// To be called after each accepted datagram, since programs read the state beside tick().
    std::optional<completion> settle(turn with) {
        if (!transfer_ || !transfer_->has_all) return std::nullopt;
        transfer& its = *transfer_;
        if (!its.cancelled.empty()) {
            member* from = with.peers.find(its.source.from);
            if (from == nullptr || !has_guard(with, its)) return std::nullopt;
            // From the last, so that the context closes its gaps without moving the others.
            const auto made = with.merger.take(with, *from, its.cancelled.back(), delta_of::piece);
            if (made.what != merger::outcome::joined) return give_up(with), std::nullopt;
            its.cancelled.pop_back();
            its.deadline = with.peers.now() + patience * with.peers.settings.interval;
            // Each answer is a datagram that merges another one.
            if (!its.cancelled.empty()) return request(with.peers, *from), std::nullopt;
        }
        ++with.peers.stats.state_transfers;
        return std::exchange(transfer_, {})->source;
    }

    void tick(turn with) {
        const time_point now = with.peers.now();
        if (now < next_deadline()) return;
        member* from = with.peers.find(transfer_->source.from);
        transfer& its = *transfer_;
        const duration interval = with.peers.settings.interval;
        if (from == nullptr) return give_up(with);
        const duration timeout = silence * interval + 2 * from->known.round_trip;
        if (now >= (its.has_all ? its.deadline : its.heard + timeout)) return give_up(with);
        if (now >= its.deadline) {
            const std::size_t most = (std::max)(its.most_entries, with.state.size());
            its.reach = max_periods * (most - std::exchange(its.most_entries, most));
            its.deadline = now + patience * interval;
            with.peers.schedule.on_transfer_progress(from->number, its.reach);
            if (its.reach < 2 * most) with.peers.report(incident::transfer_slow);
        }
        request(with.peers, *from);
    }
    void give_up(turn with) {
        if (!std::exchange(transfer_, {})) return;
        with.peers.schedule.on_transfer_failed(with.peers.now());
        ++with.peers.stats.state_transfers_given_up;
        with.peers.report(incident::transfer_ended);
    }

private:
    static constexpr int silence = 10;
    static constexpr int patience = 25; ///< intervals of a period
    static constexpr std::uint64_t max_periods = 32;
    static constexpr std::size_t max_cancelled = std::size_t{64} << 20U;
    static constexpr std::size_t record_cost = 64;

    struct transfer {
        completion source;
        std::uint32_t nonce = 0;
        reassembly chunks;
        std::uint64_t end = ~std::uint64_t{0}; ///< the number after the last chunk
        std::uint64_t serials = 0, seen = 0;   ///< that have come: by now, and by the last request
        unsigned idle = 0;                     ///< requests since the last chunk
        time_point heard, next_request;
        time_point deadline; ///< of the period; with all chunks, of the next cancellations

        std::uint64_t reach = ~std::uint64_t{0}; ///< see repair_schedule::transfer_covers
        std::size_t most_entries = 0;            ///< of the state, at the end of a period

        bool has_all = false;     ///< chunks
        bool is_complete = false; ///< the source has left nothing out
        std::vector<std::vector<std::byte>> cancelled;
        std::size_t cancelled_bytes = 0;
        std::vector<std::byte> guard;
        time_point next_check = (time_point::min)(); ///< of the guard
    };

    static duration period(const member& of) {
        return std::max<duration>(of.known.round_trip / 2, std::chrono::milliseconds(5));
    }
    /// It names the serials as of the last request, so a reordered chunk has had time to come.
    void request(peer_table& peers, const member& from) {
        transfer& its = *transfer_;
        const std::size_t fit =
            (peers.room(from) - state_request::overhead) / state_request::range_bytes;
        peers.send(from, state_request{its.nonce, its.idle != 0, peers.settings.max_blob,
                                       its.chunks.next(), std::exchange(its.seen, its.serials),
                                       its.chunks.missing(fit)});
        const duration wait = period(from) * (1 << (std::min)(its.idle++, 6U));
        its.next_request = peers.now() + (std::min)(wait, peers.settings.interval);
    }

    /// False if the transfer cannot go on.
    bool take(turn with, member& from, const state_chunk& last, std::vector<std::byte>& record) {
        if (!with.peers.decompress(record, with.peers.settings.max_blob)) return false;
        transfer& its = *transfer_;
        const bytes_view body = bytes_view(record).subspan(1);
        const auto what = static_cast<record_kind>(record.front());
        switch (what) {
            case record_kind::covered: {
                covered_items covered;
                if (!decode_body(body, with.peers.settings.limits, covered)) return false;
                for (const item_range& each : covered.last)
                    with.dissemination.relay.note_covered({each.origin, each.hi});
                return true;
            }
            case record_kind::live: return merge(with, from, body);
            case record_kind::cancelled:
                its.cancelled.emplace_back(body.begin(), body.end());
                its.cancelled_bytes += body.size() + record_cost;
                return its.cancelled_bytes <= max_cancelled;
            case record_kind::end:
            case record_kind::incomplete:
                its.guard.assign(body.begin(), body.end());
                its.is_complete = what == record_kind::end;
                its.end = last.number - last.index + last.count;
                return true;
        }
        return false;
    }
    static bool merge(turn with, member& from, bytes_view piece) {
        const auto made = with.merger.take(with, from, piece, delta_of::piece);
        with.peers.stats.entries_repaired += made.changed;
        return made.what == merger::outcome::joined && !made.partial;
    }
    static bool has_guard(turn with, transfer& its) {
        if (its.guard.empty()) return true;
        if (with.peers.now() < its.next_check) return false;
        its.next_check = with.peers.now() + with.peers.settings.interval / 8;
        if (with.state.has_seen(its.guard) == state_port::seen::yes) its.guard.clear();
        return its.guard.empty();
    }

    std::optional<transfer> transfer_;
};

} // namespace joinery::gossip::detail
