// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../crdt/id_set.hpp"
#include "../../../wire/hash.hpp"
#include "../datagram/layout.hpp"
#include "outcome.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

// docs/internals/sync-protocol.md is normative.
namespace joinery::gossip::detail {

inline constexpr std::uint64_t sync_version = 1;

/// The bits of a message's `capabilities`. Every release ignores those that it does not know.
struct sync_capability {
    /// A request asks for the server's id, and a reply has it.
    static constexpr std::uint64_t server_id = 1;
    /// A hello asks for the server's sections, and a reply has them. That server answers `pieces`.
    static constexpr std::uint64_t pieces = 2;
    /// A hash of the id that a request is meant for, or 0. It lies here because 0.8 and 0.9 refuse
    /// a request with one more field.
    static constexpr std::uint64_t server_tag = 0xffff'ffff'0000'0000U;
};

/// Which body a message has.
enum class sync_step : std::uint8_t { none, hello, compare, exchange, pieces };

/// The limits that both sides announce, and the shares of a message that follow from them.
struct sync_sizes {
    /// Of a piece of a causal context that cannot be divided: one range of dots under its keys.
    static constexpr std::size_t max_piece = 1024;
    static constexpr std::size_t max_cursor = 8 + max_piece;
    static constexpr std::size_t max_frames = 16; ///< of a request

    std::uint64_t max_message = 16U << 20U;
    std::uint64_t max_entry = 1U << 30U;

    sync_sizes common_with(const sync_sizes& other) const {
        return {std::clamp<std::uint64_t>(other.max_message, 8 * max_piece, max_message),
                (std::min)(other.max_entry, max_entry)};
    }
    std::size_t share(unsigned divisor) const { return wire::as_size(max_message / divisor); }
    std::size_t entry_bytes() const { return share(2); }
    /// Of the pieces in one message. No entry among them can then exceed max_entry.
    std::size_t piece_bytes() const {
        return wire::as_size((std::min)(max_message / 2, max_entry));
    }
    /// A smaller max_entry would make many small messages.
    bool allows_pieces() const { return piece_bytes() >= 4096; }
    std::size_t dot_bytes() const { return share(8); }
    std::size_t frame_bytes() const { return std::min<std::size_t>(share(32), 4096); }
    std::size_t max_reply_frames() const { return max_frames + 2 * share(1) / frame_bytes(); }
    std::size_t max_ids() const { return share(4) / sizeof(crdt::entry_id); }
    /// Of a large entry with its cancellations, which have a message to themselves.
    std::uint64_t lone_entry_bytes() const { return max_entry + share(2); }
    std::uint64_t longest_message() const { return max_entry + max_message; }

    static void layout(auto& m, auto io) { io.varint(m.max_message, m.max_entry); }
};

/// What two documents must agree on.
struct sync_identity {
    std::uint32_t name = 0; ///< of the state; 0 matches any
    std::uint32_t accepted_name = 0;
    std::uint32_t hash_key = 0;

    bool has_state_of(const sync_identity& other) const {
        if (name == 0 || other.name == 0) return true;
        return name == other.name || name == other.accepted_name || accepted_name == other.name;
    }
    static void layout(auto& m, auto io) { io.fixed(m.name, m.accepted_name, m.hash_key); }
};

/// A Merkle frame, or a part of the state in its nested form; bottom has no bytes.
struct sync_blob {
    std::vector<std::byte> bytes;

    std::size_t size() const { return bytes.size(); }
    bool empty() const { return bytes.empty(); }
    void write(wire::writer& w) const { putter{w}.bytes(bytes); }
    void read(wire::reader& r) {
        const bytes_view all = r.raw(r.length());
        bytes.assign(all.begin(), all.end());
    }
};

struct sync_frame {
    std::uint32_t field = 0;
    sync_blob frame;

    static void layout(auto& m, auto io) { io.fixed(m.field).part(m.frame); }
};

struct sync_root {
    std::uint32_t field = 0;
    std::uint64_t digest = 0;

    static void layout(auto& m, auto io) { io.fixed(m.field, m.digest); }
};

/// A *section* is a field that is no struct and lies in no container, or a state that is no struct.
struct sync_section {
    std::uint32_t id = 0;
    std::uint64_t entries = 0;

    static void layout(auto& m, auto io) { io.fixed(m.id).varint(m.entries); }
};

/// Where the next piece of a section begins.
struct sync_place {
    std::uint32_t section = 0;
    sync_blob dots;   ///< of a section with one causal context: those that are wanted
    sync_blob cursor; ///< empty at the beginning

    static void layout(auto& m, auto io) { io.fixed(m.section).part(m.dots).part(m.cursor); }
};

/// What some places have given. It cancels no dot.
struct sync_pieces {
    std::uint64_t finished = 0; ///< of the places, from the first
    sync_blob entries;
    sync_blob cursor; ///< of the place after those; empty if that has not moved

    static void layout(auto& m, auto io) { io.varint(m.finished).part(m.entries).part(m.cursor); }
};

struct sync_request {
    static constexpr unsigned checksum_shift = 0;

    std::uint64_t version = sync_version;
    std::uint64_t capabilities = 0;
    std::uint32_t nonce = 0;
    sync_identity identity;
    sync_sizes sizes;
    sync_step step = sync_step::none;
    struct {
        wire::digest fingerprint;
        sync_blob cursor; ///< of the previous reply
    } hello;
    containers::column<sync_frame> frames;
    struct {
        sync_blob delta;
        sync_blob cancelled;             ///< to be merged only with all of the delta
        std::vector<crdt::entry_id> ids; ///< the entries to fetch
        sync_blob dots;                  ///< which of these are cancelled?
        bool separately = false;         ///< each entry in a blob of its own
    } exchange;
    containers::column<sync_place> places;

    static void layout(auto& m, auto io) {
        io.varint(m.version, m.capabilities);
        io.fixed(m.nonce).part(m.identity).part(m.sizes).fixed(m.step);
        if (m.step == sync_step::hello)
            io.fixed(m.hello.fingerprint.hi, m.hello.fingerprint.lo).part(m.hello.cursor);
        if (m.step == sync_step::compare) io.list(m.frames, 16);
        if (m.step == sync_step::exchange) {
            io.part(m.exchange.delta).part(m.exchange.cancelled);
            io.list(m.exchange.ids, 8).part(m.exchange.dots).fixed(m.exchange.separately);
        }
        if (m.step == sync_step::pieces) io.list(m.places, 6);
    }
};

/// Without a body it ends the session: the documents are equal, or the request is refused.
struct sync_reply {
    static constexpr unsigned checksum_shift = 32;

    std::uint64_t version = sync_version;
    std::uint64_t capabilities = 0;
    std::uint64_t request = 0; ///< its hash; 0 if it was damaged
    sync_outcome outcome = sync_outcome::ok;
    sync_step step = sync_step::none;
    std::uint64_t oldest_version = 1;
    std::uint64_t newest_version = sync_version;
    struct {
        std::uint64_t id = 0;
        std::uint64_t former = 0;
        sync_blob origin; ///< only if the request was meant for another id
    } server;
    struct {
        sync_sizes sizes;
        containers::column<sync_root> roots;
        sync_blob context; ///< one page
        sync_blob cursor;  ///< empty on the last page
        containers::column<sync_section> sections;
    } hello;
    struct {
        std::uint64_t answered = 0; ///< of the request's frames, from the first
        containers::column<sync_frame> frames;
        std::vector<crdt::entry_id> found;
    } compare;
    struct {
        std::uint64_t answered = 0; ///< of the request's ids, from the first
        containers::column<sync_blob> entries;
        sync_blob cancelled;
    } exchange;
    sync_pieces pieces;

    static void layout(auto& m, auto io) {
        io.varint(m.version, m.capabilities).fixed(m.request, m.outcome, m.step);
        if (m.outcome == sync_outcome::other_version) io.varint(m.oldest_version, m.newest_version);
        if ((m.capabilities & sync_capability::server_id) != 0)
            io.fixed(m.server.id).varint(m.server.former).part(m.server.origin);
        if (m.step == sync_step::hello) {
            io.part(m.hello.sizes).list(m.hello.roots, 12);
            io.part(m.hello.context).part(m.hello.cursor);
            if ((m.capabilities & sync_capability::pieces) != 0) io.list(m.hello.sections, 5);
        }
        if (m.step == sync_step::compare)
            io.varint(m.compare.answered).list(m.compare.frames, 8).list(m.compare.found, 8);
        if (m.step == sync_step::exchange)
            io.varint(m.exchange.answered).list(m.exchange.entries, 1).part(m.exchange.cancelled);
        if (m.step == sync_step::pieces) io.part(m.pieces);
    }
};

/// One wrong bit in a range of dots would delete entries on every replica. Requests and replies use
/// different halves of the hash, so that neither passes for the other.
template <class Message>
std::uint32_t sync_checksum(bytes_view body) {
    return static_cast<std::uint32_t>(wire::content_hash64(body) >> Message::checksum_shift);
}

template <class Message>
bool has_sync_checksum(bytes_view bytes) {
    if (bytes.size() < 4) return false;
    const auto stated = fixed_at<std::uint32_t>(bytes.last(4).data());
    return stated == sync_checksum<Message>(bytes.first(bytes.size() - 4));
}

template <class Message>
std::vector<std::byte> encode_sync_message(const Message& message) {
    wire::writer w;
    putter{w}.part(message);
    w.fixed32(sync_checksum<Message>(w.bytes()));
    return w.take();
}

/// After a failure, `version` is still that of the message. Precondition: it has its checksum.
template <class Message>
bool decode_undamaged(bytes_view bytes, Message& into) {
    return decode_body(bytes.first(bytes.size() - 4), {.max_bytes = bytes.size()}, into) &&
           into.version == sync_version;
}

template <class Message>
bool decode_sync_message(bytes_view bytes, Message& into) {
    return has_sync_checksum<Message>(bytes) && decode_undamaged(bytes, into);
}

} // namespace joinery::gossip::detail
