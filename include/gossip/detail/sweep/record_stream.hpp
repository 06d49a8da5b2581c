// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../transfer/reassembly.hpp"
#include "../transfer/record_outbox.hpp"
#include "sweep_message.hpp"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// One end of a sweep's connection. Records arrive once and in order, within the send window.
///
/// It has no timer: the client sends acknowledgements in a rhythm, and the server answers each.
///
/// State      the chunks to send; the records that have arrived and were not read yet.
/// Invariant  what it holds of the peer's records has a cap.
template <class = void> // so that only a program with an engine compiles it
class record_stream {
public:
    struct record {
        std::vector<std::byte> bytes;
        time_point arrival;
        std::uint64_t chunks = 0;

        sweep_record kind() const { return static_cast<sweep_record>(bytes.front()); }
        template <class Record>
        bool decode(Record& into) const {
            return decode_body(bytes_view(bytes).subspan(1), {}, into);
        }
    };

    record_stream() = default;
    explicit record_stream(std::uint32_t nonce) : outbox_(nonce) {}

    std::uint32_t nonce() const { return outbox_.nonce(); }

    // Writing
    template <class Record>
    void write(const peer_table& peers, const member& to, const Record& next) {
        outbox_.add(peers, to, encode_message(next));
    }
    /// Sends as much as the path takes. True if that was all, and there is room for more.
    bool flush(peer_table& peers, const member& to) {
        for (; peers.has_room(to) && !outbox_.is_full(); outbox_.send_next(peers, to))
            if (!outbox_.has_unsent()) return true;
        return false;
    }
    bool on_ack(peer_table& peers, const member& from, const sweep_ack& ack) {
        return outbox_.on_ack(peers, from, ack);
    }

    // Reading
    /// False if the peer has refused the sweep, or has exceeded a limit.
    bool on_chunk(const peer_table& peers, const sweep_chunk& chunk) {
        serials_ = (std::max)(serials_, chunk.serial + 1);
        idle_acks_ = 0;
        const std::size_t max_record =
            sweep_limits::record_bytes + (std::min)(peers.settings.max_blob, max_blob);
        std::vector<std::byte> bytes;
        const auto outcome = chunks_.take(chunk, max_record, bytes);
        if (outcome != reassembly::outcome::complete) return outcome == reassembly::outcome::more;
        if (!peers.decompress(bytes, max_record)) return false;
        unread_bytes_ += bytes.size() + record_cost;
        unread_[chunk.number - chunk.index] = {std::move(bytes), peers.now(), chunk.count};
        return unread_bytes_ <= max_unread + max_record;
    }
    bool has_chunk(std::uint64_t number) const { return chunks_.has(number); }
    std::size_t unread_bytes() const { return unread_bytes_; }
    /// Null until the next record is complete.
    const record* peek() const {
        const auto found = unread_.find(next_);
        return found == unread_.end() ? nullptr : &found->second;
    }
    record read() {
        assert(peek() != nullptr);
        record first = std::move(unread_.at(next_));
        unread_.erase(next_);
        next_ += first.chunks;
        unread_bytes_ -= first.bytes.size() + record_cost;
        return first;
    }

    /// It names the serials as of the last one, so a reordered chunk has had time to come.
    void send_ack(peer_table& peers, const member& to) {
        const std::size_t fit = (peers.room(to) - sweep_ack::overhead) / sweep_ack::range_bytes;
        const bool is_idle = idle_acks_++ != 0;
        peers.send(to, sweep_ack{{nonce(), is_idle, 0, chunks_.next(),
                                  std::exchange(seen_, serials_), chunks_.missing(fit)}});
    }
    /// How many acknowledgements were sent since the last chunk came.
    unsigned idle_acks() const { return idle_acks_; }

private:
    static constexpr std::size_t max_unread = std::size_t{16} << 20U;
    static constexpr std::size_t max_blob = std::size_t{1} << 30U; ///< so that no sum overflows
    static constexpr std::size_t record_cost = 128;

    record_outbox<sweep_chunk> outbox_;
    reassembly chunks_;
    containers::tree_map<std::uint64_t, record> unread_; ///< by the number of its first chunk
    std::size_t unread_bytes_ = 0;
    std::uint64_t next_ = 0;               ///< the first chunk of the next record to read
    std::uint64_t serials_ = 0, seen_ = 0; ///< that have come: by now, and by the last ack
    unsigned idle_acks_ = 0;
};

} // namespace joinery::gossip::detail
