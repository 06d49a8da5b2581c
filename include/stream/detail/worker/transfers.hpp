// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../gossip/channels.hpp"
#include "../../../gossip/peer.hpp"
#include "../../../wire/hash.hpp"
#include "../../worker_options.hpp"
#include "piece_codec.hpp"

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The subject of a request. A worker has at most one request in flight for each topic.
struct topic {
    bool is_checkpoints = false; ///< else a pane
    wire::digest name;

    friend auto operator<=>(const topic&, const topic&) = default;
};

/// Requests and responses between workers, for checkpoints and panes, over reliable channels.
///
/// State      a download for each requested topic; an upload queue for each requesting peer.
/// Invariant  a response is built when the channel has room, and then sent completely. Memory grows
///            with the bytes received, not those announced. A faulty or silent peer only costs
///            time.
template <class Channels>
class transfers {
public:
    using bytes = std::vector<std::byte>;
    using bytes_view = std::span<const std::byte>;
    using time_point = gossip::time_point;

    transfers(std::uint64_t seed, const worker_options& options)
        : channels_(seed, {.max_message = piece_codec::max_piece + 64}),
          codec_(options.compressor),
          timeout_(options.patience),
          interval_(options.interval) {}

    Channels& channels() { return channels_; }
    const Channels& channels() const { return channels_; }

    /// Tries the peers in turn, unless a request is in flight. Call it for as long as the topic is
    /// needed. Returns false if there is no peer, or each has failed since the last response.
    bool request_from(const topic& subject, std::span<const crdt::replica_id> peers,
                      bytes_view request) {
        if (peers.empty()) return false;
        download& transfer = downloads_[subject];
        transfer.last_requested = now_;
        if (transfer.state == stage::in_flight && has_timed_out(transfer)) fail(transfer);
        const bool is_backing_off = transfer.failures != 0 &&
                                    transfer.failures % peers.size() == 0 &&
                                    now_ < transfer.since + interval_;
        if (transfer.state == stage::idle && !is_backing_off) {
            const crdt::replica_id to = peers[transfer.peer_index % peers.size()];
            wire::writer w;
            write_head(w, kind::request, subject);
            w.fixed64(codec_.format());
            w.raw(request);
            if (channels_.unreachable(to) || !channels_.send(to, w.bytes())) {
                fail(transfer);
            } else {
                if (std::exchange(transfer.peer, to) != to) transfer.received = bytes();
                transfer.state = stage::in_flight;
                transfer.since = now_;
            }
        }
        return transfer.failures < peers.size();
    }

    /// Passes a complete response to use(bytes). If that returns false, the next peer is tried.
    template <class Use>
    bool take(const topic& subject, Use use) {
        const auto at = downloads_.find(subject);
        if (at == downloads_.end() || at->second.state != stage::complete) return false;
        download& transfer = at->second;
        if (transfer.received.empty() || !use(std::exchange(transfer.received, {}))) {
            fail(transfer);
            return false;
        }
        transfer.state = stage::idle;
        transfer.failures = 0;
        return true;
    }

    /// Drains the channels. Returns whether a request has completed or failed.
    bool receive(time_point now) {
        now_ = now;
        bool has_result = false;
        while (const auto next = channels_.poll()) {
            if (next->kind == gossip::channel_event_kind::message)
                has_result = read(next->peer, next->bytes) || has_result;
            if (next->kind != gossip::channel_event_kind::closed) continue;
            uploads_.erase(next->peer);
            for (auto& [subject, transfer] : downloads_) {
                if (transfer.state != stage::in_flight || transfer.peer != next->peer) continue;
                fail(transfer);
                has_result = true;
            }
        }
        return has_result;
    }

    /// Fills the channels. respond(topic, request) returns the response, empty for "not found".
    template <class Respond>
    void serve(Respond respond) {
        for (auto& [peer, transfer] : uploads_)
            while ((transfer.sending || !transfer.requests.empty()) &&
                   channels_.waiting(peer) < backlog) {
                if (!transfer.sending) begin_response(transfer, respond);
                send_piece(peer, transfer);
            }
    }
    /// Whether a recent request for checkpoints has not failed.
    bool is_fetching() const {
        return std::ranges::any_of(downloads_, [&](const auto& each) {
            const auto& [subject, transfer] = each;
            return subject.is_checkpoints && transfer.failures == 0 &&
                   now_ < transfer.last_requested + timeout_;
        });
    }
    /// Whether responses are in flight to a reachable peer.
    bool is_sending() const {
        return std::ranges::any_of(uploads_, [&](const auto& each) {
            return channels_.waiting(each.first) != 0 && !channels_.unreachable(each.first);
        });
    }

    /// Drops the downloads that are no longer requested, and the empty upload queues.
    void expire() {
        std::erase_if(downloads_,
                      [&](auto& each) { return now_ > each.second.last_requested + timeout_; });
        std::erase_if(uploads_, [&](const auto& each) {
            const auto& [peer, transfer] = each;
            return !transfer.sending && transfer.requests.empty() && channels_.waiting(peer) == 0;
        });
    }

private:
    enum class kind : std::uint8_t { request = 1, piece = 2 };
    enum class stage : std::uint8_t { idle, in_flight, complete };
    static constexpr std::size_t backlog = std::size_t{4} << 20U; ///< in the channel to one peer
    static constexpr std::size_t max_requests = 16384;            ///< of one peer
    static constexpr std::size_t max_request_bytes = 128;

    struct download {
        stage state = stage::idle;
        crdt::replica_id peer; ///< the target of the last request
        std::size_t peer_index = 0;
        std::size_t failures = 0; ///< in a row
        time_point since{};       ///< the last request, piece or failure
        time_point last_requested{};
        bytes received;
    };
    struct queued_request {
        std::uint64_t format = 0;
        bytes request;
    };
    struct response {
        std::uint64_t format = 0;
        bytes payload;
        std::size_t sent = 0;
    };
    struct upload_queue {
        std::map<topic, queued_request> requests;
        topic last; ///< that of `sending`, if there is one
        topic last_checkpoints;
        std::optional<response> sending;
    };

    static void write_head(wire::writer& w, kind type, const topic& subject) {
        w.u8(static_cast<std::uint8_t>(type));
        w.u8(subject.is_checkpoints ? 1 : 0);
        subject.name.write(w);
    }

    // On a slow link a response may queue behind others, so any traffic extends the timeout.
    bool has_timed_out(const download& transfer) const {
        const time_point heard = channels_.last_heard(transfer.peer).value_or(transfer.since);
        return now_ >= (std::max)(transfer.since, heard) + timeout_ ||
               now_ >= transfer.since + 10 * timeout_;
    }
    void fail(download& transfer) {
        transfer.state = stage::idle;
        transfer.since = now_;
        ++transfer.peer_index;
        ++transfer.failures;
    }

    bool read(crdt::replica_id from, bytes_view message) {
        wire::reader r(message);
        const auto type = static_cast<kind>(r.u8());
        const auto topic_type = r.u8();
        topic subject{topic_type == 1, {}};
        subject.name.read(r);
        if (!r.ok() || topic_type > 1) return false;
        if (type == kind::request) read_request(uploads_[from], subject, r);
        return type == kind::piece && read_piece(from, subject, r);
    }

    static void read_request(upload_queue& transfer, const topic& subject, wire::reader& r) {
        const std::uint64_t format = r.fixed64();
        if (!r.ok() || r.left() > max_request_bytes || transfer.requests.size() >= max_requests)
            return;
        if (!transfer.sending || transfer.last != subject)
            transfer.requests[subject] = {format, {r.ahead().begin(), r.ahead().end()}};
    }

    bool read_piece(crdt::replica_id from, const topic& subject, wire::reader& r) {
        const auto at = downloads_.find(subject);
        if (at == downloads_.end() || at->second.peer != from) return false;
        download& transfer = at->second;
        const std::uint64_t offset = r.varint();
        const std::uint64_t left = r.varint();
        if (transfer.state == stage::complete ||
            (offset != 0 && offset != transfer.received.size()))
            return false;
        const auto raw = codec_.read(r);
        if (offset == 0 || !raw) transfer.received = bytes();
        if (raw) {
            const std::size_t size = transfer.received.size() + raw->size();
            if (size > transfer.received.capacity())
                transfer.received.reserve(
                    size + wire::as_size((std::min<std::uint64_t>)(left, 63 * size)));
            transfer.received.insert(transfer.received.end(), raw->begin(), raw->end());
        }
        transfer.since = now_;
        transfer.state = raw && left != 0 ? stage::in_flight : stage::complete;
        return transfer.state == stage::complete;
    }

    // Panes go first, since output waits for them. Tracks take turns.
    template <class Respond>
    static void begin_response(upload_queue& transfer, Respond& respond) {
        auto next = transfer.requests.upper_bound(transfer.last_checkpoints);
        if (next == transfer.requests.end() || !transfer.requests.begin()->first.is_checkpoints)
            next = transfer.requests.begin();
        const auto asked = transfer.requests.extract(next);
        transfer.last = asked.key();
        if (transfer.last.is_checkpoints) transfer.last_checkpoints = transfer.last;
        transfer.sending = {asked.mapped().format, respond(transfer.last, asked.mapped().request),
                            0};
    }

    void send_piece(crdt::replica_id to, upload_queue& transfer) {
        auto& [format, payload, sent] = *transfer.sending;
        const std::size_t size = (std::min)(payload.size() - sent, piece_codec::max_piece);
        wire::writer w;
        write_head(w, kind::piece, transfer.last);
        w.varint(sent);
        w.varint(payload.size() - sent - size);
        codec_.write(w, bytes_view(payload).subspan(sent, size), format);
        sent += size;
        if (!channels_.send(to, w.bytes(), gossip::lane::bulk) || sent == payload.size())
            transfer.sending.reset();
    }

    Channels channels_;
    piece_codec codec_;
    std::map<topic, download> downloads_;
    std::map<crdt::replica_id, upload_queue> uploads_;
    gossip::duration timeout_;
    gossip::duration interval_;
    time_point now_{};
};
using peer_transfers = transfers<gossip::channels>;

} // namespace joinery::stream::detail
