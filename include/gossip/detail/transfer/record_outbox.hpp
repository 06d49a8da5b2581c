// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/ring.hpp"
#include "../dissemination/dissemination.hpp"
#include "../peer_table.hpp"
#include "transfer_message.hpp"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

struct pending_chunk {
    std::vector<std::byte> bytes;
    std::uint64_t index = 0, count = 0;
    std::size_t weight = 0; ///< its share of the record before compression
    std::uint64_t serial = 0;
    unsigned tries = 0;
};

/// Cuts records into chunks, and resends each until it is acknowledged. See reassembly.
///
/// State      the chunks that are not acknowledged; the first `sent_` of them have been sent.
/// Cost       O(1) a chunk. An acknowledgement draws at most max_replies of them.
template <class Chunk>
class record_outbox {
public:
    record_outbox() = default;
    explicit record_outbox(std::uint32_t nonce) : nonce_(nonce) {}

    std::uint32_t nonce() const { return nonce_; }
    bool empty() const { return chunks_.empty(); }
    bool has_unsent() const { return sent_ < chunks_.size(); }
    /// Whether the receiver may have no room for more until it has acknowledged some.
    bool is_full() const {
        return sent_bytes_ >= max_unacknowledged || 2 * sent_ >= state_request::max_ahead;
    }

    void add(const peer_table& peers, const member& to, bytes_view record) {
        const std::size_t original = record.size();
        const auto shorter = peers.compressed_for(to, record);
        if (shorter) record = *shorter;
        const std::size_t size = peers.room(to) - Chunk::overhead;
        const std::size_t count = (record.size() + size - 1) / size;
        for (std::size_t index = 0; index < count; ++index) {
            const bytes_view rest = record.subspan(index * size);
            const bytes_view part = rest.first((std::min)(size, rest.size()));
            chunks_.push({{part.begin(), part.end()},
                          index,
                          count,
                          shorter ? original / count : part.size()});
        }
    }
    void send_next(peer_table& peers, const member& to) {
        assert(has_unsent());
        sent_bytes_ += chunks_[sent_].weight;
        send(peers, to, sent_++);
    }
    /// True if it acknowledges more than the last one.
    bool on_ack(peer_table& peers, const member& from, const state_request& ack) {
        const std::uint64_t before = first_;
        for (; first_ < ack.next && sent_ != 0; ++first_, --sent_) {
            sent_bytes_ -= chunks_.front().weight;
            chunks_.front() = {};
            chunks_.pop();
        }
        if (first_ == ack.next) resend_lost(peers, from, ack);
        return first_ != before;
    }

private:
    static constexpr std::size_t max_unacknowledged = std::size_t{8} << 20U;
    static constexpr unsigned max_tries = 4; ///< of a chunk, before the path may be too narrow

    std::uint64_t mark_of(const member& to, std::size_t place) const {
        return sent_marks::of(to.number, nonce_, first_ + place);
    }
    void send(peer_table& peers, const member& to, std::size_t place) {
        pending_chunk& next = chunks_[place];
        next.serial = serials_++;
        if (++next.tries == max_tries) peers.search_path(to);
        const std::uint64_t mark = mark_of(to, place);
        const state_chunk body{nonce_,     next.serial, first_ + place,
                               next.index, next.count,  next.bytes};
        peers.send(to, Chunk{body}, traffic_class::bulk, {&mark, 1});
    }
    void resend_lost(peer_table& peers, const member& to, const state_request& ack) {
        const auto is_queued = [&](std::size_t place) {
            return peers.payload.marks.waits(mark_of(to, place));
        };
        std::size_t place = 0, resent = 0; // ranges ascend, or the rest is ignored
        for (const byte_range& range : ack.missing) {
            if (range.offset < place || range.offset >= sent_) break;
            place = wire::as_size(range.offset);
            const auto end =
                place + wire::as_size(std::min<std::uint64_t>(range.length, sent_ - place));
            for (; place < end && resent < dissemination::max_replies; ++place) {
                if (chunks_[place].serial >= ack.seen || is_queued(place)) continue;
                send(peers, to, place);
                ++resent;
            }
        }
        // The arrival of the last one shows what else of the tail is lost.
        if (ack.is_idle != 0 && resent == 0 && sent_ != 0 && !is_queued(sent_ - 1))
            send(peers, to, sent_ - 1);
    }

    std::uint32_t nonce_ = 0;
    containers::ring<pending_chunk> chunks_;
    std::uint64_t first_ = 0; ///< the number of the oldest
    std::size_t sent_ = 0, sent_bytes_ = 0;
    std::uint64_t serials_ = 0;
};

} // namespace joinery::gossip::detail
