// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../crdt/entries.hpp"
#include "../../../crdt/replica_id.hpp"
#include "../../../wire/hash.hpp"
#include "kind.hpp"
#include "layout.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

// The messages between engines. A datagram is a header and one message: a kind and its body.
// Spans are views into what was decoded.
namespace joinery::gossip::detail {

/// One delta's place in the history of its origin.
struct item_key {
    crdt::replica_id origin;
    std::uint64_t sequence = 0;
    friend auto operator<=>(const item_key&, const item_key&) = default;
};

/// Items lo..hi of an origin.
struct item_range {
    crdt::replica_id origin;
    std::uint64_t lo = 0;
    std::uint64_t hi = 0;

    static constexpr std::size_t max_bytes = 28;
    void write(wire::writer& w) const {
        origin.write(w);
        w.varint(lo);
        w.varint(hi - lo);
    }
    void read(wire::reader& r) {
        origin.read(r);
        lo = r.varint();
        const std::uint64_t more = r.varint();
        if (more > ~lo) r.fail(wire::errc::bad_value);
        hi = lo + more;
    }
};

/// Adds an item to the ranges. Two ranges that could be one only cost bytes, so this looks at the
/// last few.
inline void add_to(std::vector<item_range>& ranges, const item_key& key) {
    for (std::size_t n = ranges.size(); n > 0 && n + 8 > ranges.size(); --n) {
        item_range& each = ranges[n - 1];
        if (each.origin != key.origin || each.hi + 1 != key.sequence) continue;
        each.hi = key.sequence;
        return;
    }
    ranges.push_back({key.origin, key.sequence, key.sequence});
}

/// Where a state stands: what pings and acks bear, so that two members see whether they differ.
struct standing {
    enum flag : std::uint8_t {
        reply = 1,
        quiet = 2,
        leaving = 4,
        behind = 8,
        blank = 16,
        ahead = 32,
        backlog = 64,
        receiving = 128
    };
    static constexpr std::size_t bytes = 1 + 8 + 8;

    std::uint8_t flags = 0;
    std::uint64_t root = 0;    ///< the first half of it: of states of equal types
    std::uint64_t context = 0; ///< the same

    static void layout(auto& m, auto io) { io.fixed(m.flags, m.root, m.context); }
};

/// Where the sender stands and what it has; unless it is a reply, the same is asked for.
struct digest_message {
    static constexpr kind of = kind::digest;
    static constexpr std::size_t fixed_bytes = 1 + standing::bytes + 3;

    standing stand;
    std::vector<item_range> adverts;

    static void layout(auto& m, auto io) { io.part(m.stand).list(m.adverts, 10); }
};

/// News, to which nobody needs to answer.
struct advert_message {
    static constexpr kind of = kind::advert;
    static constexpr std::size_t overhead = 1 + 3;
    std::vector<item_range> adverts;
    static void layout(auto& m, auto io) { io.list(m.adverts, 10); }
};

struct pull_message {
    static constexpr kind of = kind::pull;
    std::uint8_t tries = 0; ///< how often at least these were asked for before
    std::vector<item_range> ranges;
    static void layout(auto& m, auto io) { io.fixed(m.tries).list(m.ranges, 10); }
};

struct item {
    item_key key;
    bytes_view bytes;

    static constexpr std::size_t overhead = 8 + 10 + 5;
    static void layout(auto& m, auto io) {
        io.part(m.key.origin).varint(m.key.sequence).bytes(m.bytes);
    }
};

struct items_message {
    static constexpr kind of = kind::items;
    containers::column<item> items;
    static void layout(auto& m, auto io) { io.list(m.items, 10); }
};

struct other_view_message {
    static constexpr kind of = kind::other_view;
    static void layout(auto&, auto) {}
};

/// A frame of a session of merkle::reconciler; a state that is no struct is the field 0.
template <kind Of>
struct session_message {
    static constexpr kind of = Of;
    static constexpr std::size_t overhead = 1 + 4 + 3;

    std::uint32_t field = 0;
    bytes_view frame;
    static void layout(auto& m, auto io) { io.fixed(m.field).bytes(m.frame); }
};
using question_message = session_message<kind::question>;
using reply_message = session_message<kind::reply>;

/// An entry by 32 salted bits of its version; 0 if it is absent.
struct entry_version {
    crdt::entry_id id = 0;
    std::uint32_t version = 0;

    static constexpr std::size_t bytes = 12;
    static void layout(auto& m, auto io) { io.fixed(m.id, m.version); }
};

/// Entries of a field as the sender has them, and the receiver seems not to.
struct differences_message {
    static constexpr kind of = kind::differences;
    static constexpr std::size_t overhead = 1 + 4 + 8 + 3;

    std::uint32_t field = 0;
    std::uint64_t salt = 0;
    containers::column<entry_version> entries;
    static void layout(auto& m, auto io) {
        io.fixed(m.field, m.salt).list(m.entries, entry_version::bytes);
    }
};

struct ask_message {
    static constexpr kind of = kind::ask;
    std::vector<crdt::entry_id> ids;
    bytes_view held; ///< the dots under all of them; or no bytes, and then
    containers::column<bytes_view> held_by_entry = {}; ///< those under each,
    std::uint64_t max_blob = 0; ///< and the largest entry that the asker takes whole

    void write(wire::writer& w) const {
        putter{w}.list(ids, 8).bytes(held);
        for (const bytes_view each : held_by_entry) putter{w}.bytes(each);
        if (!held_by_entry.empty()) w.varint(max_blob);
    }
    void read(wire::reader& r) {
        getter{r}.list(ids, 8).bytes(held);
        held_by_entry.resize(held.empty() && r.left() != 0 ? ids.size() : 0);
        for (bytes_view& each : held_by_entry) getter{r}.bytes(each);
        if (!held_by_entry.empty()) max_blob = r.varint();
    }
};

struct answer_message {
    static constexpr kind of = kind::answer;
    bytes_view part;
    bytes_view guard = {}; ///< dots that must have been seen before the part is merged

    void write(wire::writer& w) const {
        putter{w}.bytes(part);
        if (!guard.empty()) putter{w}.bytes(guard);
    }
    void read(wire::reader& r) {
        getter{r}.bytes(part);
        if (r.left() == 0) return;
        getter{r}.bytes(guard);
        if (guard.empty()) r.fail(wire::errc::non_canonical);
    }
};

struct context_message {
    static constexpr kind of = kind::context;
    std::uint32_t field = 0; ///< the field spoken of, 0 for all
    wire::digest root;
    bytes_view part;
    static void layout(auto& m, auto io) { io.fixed(m.field).part(m.root).bytes(m.part); }
};

/// Where each field stands, for peers whose states have other fields.
struct fields_message {
    static constexpr kind of = kind::fields;
    struct field_standing {
        static constexpr std::size_t bytes = 4 + 8 + 8;
        std::uint32_t id = 0;
        std::uint64_t root = 0; ///< salted, as the context
        std::uint64_t context = 0;
        static void layout(auto& m, auto io) { io.fixed(m.id, m.root, m.context); }
    };
    std::uint64_t salt = 0;
    containers::column<field_standing> fields;
    static void layout(auto& m, auto io) { io.fixed(m.salt).list(m.fields, field_standing::bytes); }
};

/// A question of a replica that has started, or wants to know who has its updates.
struct about_me_message {
    static constexpr kind of = kind::about_me;
    std::uint64_t nonce = 0;
    crdt::replica_id id;     ///< that it writes under
    std::uint64_t first = 0; ///< the items of the sender that are asked for
    std::uint64_t last = 0;
    static void layout(auto& m, auto io) { io.fixed(m.nonce, m.id.value, m.first, m.last); }
};

/// A question with an even nonce asks for the disk. The answer "stored" has the next nonce.
constexpr bool asks_for_disk(std::uint64_t nonce) { return nonce % 2 == 0; }
constexpr std::uint64_t stored_nonce(std::uint64_t asked) { return asked | 1U; }

/// The answer, never longer than the question.
struct about_you_message {
    static constexpr kind of = kind::about_you;
    std::uint64_t nonce = 0;
    std::uint64_t number = 0;  ///< the greatest that is known of the id
    std::uint64_t missing = 0; ///< the first item that has not come
    static void layout(auto& m, auto io) { io.fixed(m.nonce).varint(m.number, m.missing); }
};

struct offer_message {
    static constexpr kind of = kind::offer;
    wire::digest digest;
    std::uint64_t length = 0;
    static void layout(auto& m, auto io) { io.part(m.digest).varint(m.length); }
};

struct byte_range {
    std::uint64_t offset = 0;
    std::uint64_t length = 0;
    static void layout(auto& m, auto io) { io.varint(m.offset, m.length); }
};

struct want_message {
    static constexpr kind of = kind::want;
    wire::digest digest;
    containers::column<byte_range> ranges;
    static void layout(auto& m, auto io) { io.part(m.digest).list(m.ranges, 2); }
};

struct piece_message {
    static constexpr kind of = kind::piece;
    static constexpr std::size_t overhead = 1 + 16 + 5 + 5;
    wire::digest digest;
    std::uint64_t offset = 0;
    bytes_view bytes;
    static void layout(auto& m, auto io) { io.part(m.digest).varint(m.offset).bytes(m.bytes); }
};

} // namespace joinery::gossip::detail
