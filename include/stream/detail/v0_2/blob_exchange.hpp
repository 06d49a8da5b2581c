// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/event.hpp"
#include "../../../gossip/peer.hpp"
#include "../../../wire/hash.hpp"
#include "../../../wire/mac.hpp"
#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Downloads blobs from peers by content digest, over datagrams, and serves them to others. This is
/// the protocol of release 0.2; see legacy_exchange.
///
/// State      the downloads with their received pieces; the responses being sent.
/// Invariant  memory grows with the bytes received, not those announced. Only a blob that matches
///            its digest is delivered. A faulty or silent peer only costs time.
/// Cost       a round trip for each window of pieces; the window doubles until a piece is lost.
template <class = void> // so that only a program with a worker compiles it
class basic_blob_exchange {
public:
    using bytes = std::vector<std::byte>;
    using time_point = gossip::time_point;

    struct limits {
        std::size_t max_datagram = 1400;
        std::uint64_t max_blob = std::uint64_t{1} << 40U; ///< keeps offsets from overflowing
        std::size_t max_concurrent = 8;                   ///< downloads
        std::size_t max_responses = 64;                   ///< in progress, to all peers
        std::size_t spare = 0; ///< bytes of each datagram reserved for the transport
    };

    basic_blob_exchange(std::span<const std::byte> secret, const limits& allowed,
                        wire::code_function code = nullptr)
        : key_(key_of(secret, code)), limits_(allowed) {}
    /// The key that authenticates the datagrams.
    static wire::mac key_of(std::span<const std::byte> secret, wire::code_function code = nullptr) {
        return wire::mac::derived(secret, 0x63757473U, code); // "checkpoints"
    }

    /// Whether a datagram belongs to this protocol.
    static bool is_mine(std::span<const std::byte> datagram) {
        return datagram.size() > header && datagram[0] == std::byte{'J'} &&
               datagram[1] == std::byte{'B'};
    }

    /// Downloads a blob, trying the addresses in turn. A repeated call replaces the addresses.
    void want(const wire::digest& root, const std::vector<std::string>& addresses) {
        if (addresses.empty()) return;
        downloads_[root].peers = addresses;
    }
    /// Whether every peer has responded with not_found.
    bool refused(const wire::digest& root) const {
        const auto at = downloads_.find(root);
        return at != downloads_.end() && at->second.refusals >= at->second.peers.size();
    }

    /// Cancels the downloads for which useful(digest) is false.
    template <class F>
    void retain(F useful) {
        std::erase_if(downloads_, [&](const auto& each) { return !useful(each.first); });
    }

    /// The next completed download, with its digest.
    std::optional<std::pair<wire::digest, bytes>> poll_arrived() {
        if (arrived_.empty()) return std::nullopt;
        auto next = std::move(arrived_.front());
        arrived_.pop_front();
        return next;
    }

    /// Handles a member's datagram. Any bytes are safe.
    void receive(const std::string& from, std::span<const std::byte> datagram, time_point now) {
        if (!is_mine(datagram) || datagram.size() > limits_.max_datagram) return;
        wire::reader r(datagram.subspan(header));
        if (read_mac(datagram) != compute_mac(datagram.subspan(header))) return;
        const auto what = r.u8();
        wire::digest root;
        root.read(r);
        if (what == request) on_request(from, root, r);
        if (what == part) on_part(from, root, r, now);
        if (what == not_found && r.ok() && r.left() == 0) on_not_found(from, root);
    }

    /// Sends the requests and retries that are due.
    void tick(time_point now) {
        for_each_active(downloads_, [&](const wire::digest& root, download& each) {
            if (each.deadline > now) return;
            if (each.outstanding != 0) { // the last window timed out
                each.window = std::max<std::size_t>(each.window / 2, 4);
                if (++each.timeouts % 3 == 0) ++each.peer_index;
            }
            request_window(root, each, now);
        });
    }

    time_point next_deadline() const {
        auto next = (time_point::max)();
        for_each_active(downloads_, [&](const wire::digest&, const download& each) {
            next = (std::min)(next, each.deadline);
        });
        return next;
    }

    /// Writes the next datagram. find(digest) returns a pointer to the bytes, or null.
    template <class Find>
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer, Find find) {
        if (!requests_.empty()) {
            auto [to, body] = std::move(requests_.front());
            requests_.pop_front();
            return seal(std::move(to), body, buffer);
        }
        while (!responses_.empty()) {
            response& next = responses_.front();
            const bytes* blob = find(next.root);
            wire::writer w;
            if (blob == nullptr) {
                w.u8(not_found);
                next.root.write(w);
                next.count = 0;
            } else {
                write_part(w, next, *blob);
            }
            std::string to = next.to;
            // Round robin, one piece for each response.
            response moved = std::move(next);
            responses_.pop_front();
            if (moved.count != 0) responses_.push_back(std::move(moved));
            if (auto sent = seal(std::move(to), w.take(), buffer)) return sent;
        }
        return std::nullopt;
    }

private:
    enum kind : std::uint8_t { request = 1, part = 2, not_found = 3 };
    static constexpr std::size_t header = 2 + 8; // 'J', 'B', code
    static constexpr std::size_t overhead = header + 1 + 16 + 3 * 10;
    static constexpr std::size_t max_window = 256;
    static constexpr auto timeout = std::chrono::milliseconds(60);

    struct download {
        std::vector<std::string> peers;
        std::string current_peer;
        bool is_single_source =
            false; ///< after corruption, pieces of different peers are not mixed
        std::size_t peer_index = 0;
        unsigned timeouts = 0;
        std::size_t refusals = 0;    ///< not_found responses since the last piece
        std::size_t window = 16;     ///< pieces
        std::size_t outstanding = 0; ///< pieces of the current window
        time_point deadline{};
        std::uint64_t total = 0;     ///< 0: not known yet
        bytes received;              ///< up to the end of the current window
        std::vector<bool> has_piece; ///< by piece
        std::size_t first = 0;       ///< the first missing piece
    };
    struct response {
        std::string to;
        wire::digest root;
        std::size_t piece = 0;
        std::uint64_t first = 0;
        std::uint64_t count = 0;
    };

    // A download that keeps timing out does not count against max_concurrent.
    template <class Downloads, class F>
    void for_each_active(Downloads& all, F f) const {
        std::size_t running = 0;
        for (auto& [root, each] : all)
            if (each.timeouts >= 3 || ++running <= limits_.max_concurrent) f(root, each);
    }

    std::size_t max_piece() const { return limits_.max_datagram - overhead; }
    std::size_t piece_size() const { return max_piece() - limits_.spare; }

    std::uint64_t compute_mac(std::span<const std::byte> body) const { return key_(body).lo; }
    static std::uint64_t read_mac(std::span<const std::byte> datagram) {
        return wire::detail::load_le<std::uint64_t>(datagram.data() + 2);
    }

    std::optional<gossip::outgoing> seal(std::string to, const bytes& body,
                                         std::span<std::byte> buffer) const {
        const std::size_t size = header + body.size();
        if (size > buffer.size()) return std::nullopt;
        buffer[0] = std::byte{'J'};
        buffer[1] = std::byte{'B'};
        wire::detail::store_le(buffer.data() + 2, compute_mac(body));
        std::copy(body.begin(), body.end(), buffer.begin() + header);
        return gossip::outgoing{std::move(to), size, gossip::traffic_class::bulk};
    }

    void request_window(const wire::digest& root, download& each, time_point now) {
        const std::string& next = each.peers[each.peer_index % each.peers.size()];
        if (each.is_single_source && next != each.current_peer) {
            each.total = each.first = 0;
            each.received.clear();
            each.has_piece.clear();
        }
        each.current_peer = next;
        while (each.first < each.has_piece.size() && each.has_piece[each.first]) ++each.first;
        std::uint64_t count = each.window;
        if (each.total != 0) {
            const std::uint64_t pieces = (each.total + piece_size() - 1) / piece_size();
            count = std::min<std::uint64_t>(count, pieces - each.first);
        }
        each.has_piece.resize(std::max<std::size_t>(each.has_piece.size(), each.first + count));
        each.outstanding = 0;
        for (std::size_t i = each.first; i < each.first + count; ++i)
            each.outstanding += each.has_piece[i] ? 0U : 1U;
        each.deadline = now + timeout * (1U + (std::min)(each.timeouts, 15U));
        wire::writer w;
        w.u8(request);
        root.write(w);
        w.varint(piece_size());
        w.varint(each.first);
        w.varint(count);
        requests_.emplace_back(each.current_peer, w.take());
    }

    void on_request(const std::string& from, const wire::digest& root, wire::reader& r) {
        response next{from, root, 0, 0, 0};
        const std::uint64_t piece = r.varint();
        next.first = r.varint();
        next.count = std::min<std::uint64_t>(r.varint(), max_window);
        if (!r.ok() || r.left() != 0 || piece == 0 || piece > max_piece() || next.count == 0 ||
            next.first > limits_.max_blob)
            return;
        next.piece = static_cast<std::size_t>(piece);
        // A repeated request for a blob replaces the earlier one.
        const auto same = [&](const response& a) { return a.to == from && a.root == root; };
        const auto of_sender = std::ranges::count(responses_, from, &response::to);
        if (const auto at = std::ranges::find_if(responses_, same); at != responses_.end())
            *at = std::move(next);
        else if (responses_.size() < limits_.max_responses &&
                 static_cast<std::size_t>(of_sender) < limits_.max_concurrent)
            responses_.push_back(std::move(next));
    }

    static void write_part(wire::writer& w, response& next, const bytes& blob) {
        const std::uint64_t at = next.first * next.piece;
        const std::uint64_t left = at < blob.size() ? blob.size() - at : 0;
        const auto size = static_cast<std::size_t>(std::min<std::uint64_t>(left, next.piece));
        w.u8(part);
        next.root.write(w);
        w.varint(blob.size());
        w.varint(next.first);
        if (size != 0) w.raw(std::span(blob).subspan(static_cast<std::size_t>(at), size));
        ++next.first;
        next.count = left > next.piece ? next.count - 1 : 0;
    }

    void on_not_found(const std::string& from, const wire::digest& root) {
        const auto at = downloads_.find(root);
        if (at == downloads_.end()) return;
        download& each = at->second;
        if (each.peers[each.peer_index % each.peers.size()] != from) return;
        ++each.peer_index;
        ++each.refusals;
        // Try the next peer at once, but wait for the timeout after a full round.
        if (each.peer_index % each.peers.size() != 0) each.deadline = time_point{};
    }

    void on_part(const std::string& from, const wire::digest& root, wire::reader& r,
                 time_point now) {
        const auto at = downloads_.find(root);
        if (at == downloads_.end()) return;
        download& each = at->second;
        const std::uint64_t total = r.varint();
        const std::uint64_t index = r.varint();
        const auto body = r.raw(r.left());
        const std::size_t piece = piece_size();
        if (!r.ok() || total == 0 || total > limits_.max_blob) return;
        const bool is_known_peer = std::ranges::count(each.peers, from) != 0;
        if (each.is_single_source ? from != each.current_peer : !is_known_peer) return;
        if (each.total == 0) each.total = total;
        if (each.total != total) return restart(each);
        if (index >= each.has_piece.size() || each.has_piece[index]) return;
        const std::uint64_t begin = index * piece;
        if (begin >= total || body.size() != std::min<std::uint64_t>(piece, total - begin)) return;
        if (each.received.size() < begin + body.size()) each.received.resize(begin + body.size());
        std::copy(body.begin(), body.end(),
                  each.received.begin() + static_cast<std::ptrdiff_t>(begin));
        each.has_piece[index] = true;
        if (each.outstanding != 0) --each.outstanding;
        each.timeouts = 0;
        each.refusals = 0;
        each.deadline = now + timeout;
        if (is_complete(each, piece)) return finish(at);
        if (each.outstanding == 0) {
            each.window = (std::min)(2 * each.window, max_window);
            request_window(root, each, now);
        }
    }

    static bool is_complete(const download& each, std::size_t piece) {
        const std::uint64_t pieces = (each.total + piece - 1) / piece;
        if (each.received.size() != each.total || each.has_piece.size() < pieces) return false;
        return std::find(each.has_piece.begin() + static_cast<std::ptrdiff_t>(each.first),
                         each.has_piece.begin() + static_cast<std::ptrdiff_t>(pieces),
                         false) == each.has_piece.begin() + static_cast<std::ptrdiff_t>(pieces);
    }

    void finish(std::map<wire::digest, download>::iterator at) {
        download& each = at->second;
        if (wire::content_digest(each.received) == at->first) {
            each.received.shrink_to_fit(); // blobs are long-lived
            arrived_.emplace_back(at->first, std::move(each.received));
            downloads_.erase(at);
            return;
        }
        restart(each);
    }

    // Discards a corrupt download, and retries with the next peer as its only source.
    static void restart(download& each) {
        download fresh;
        fresh.peers = std::move(each.peers);
        fresh.peer_index = each.peer_index + 1;
        fresh.is_single_source = true;
        each = std::move(fresh);
    }

    wire::mac key_;
    limits limits_;
    std::map<wire::digest, download> downloads_;
    std::deque<std::pair<wire::digest, bytes>> arrived_;
    std::deque<std::pair<std::string, bytes>> requests_;
    std::deque<response> responses_;
};
using blob_exchange = basic_blob_exchange<>;

} // namespace joinery::stream::detail
