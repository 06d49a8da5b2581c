// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../datagram/kind.hpp"
#include "../datagram/layout.hpp"
#include "../datagram/roster.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

// What members tell each other of who is there. Texts are views into what was read. Words carry
// their length, and messages are read with their tail ignored, so that later versions may say more.
namespace joinery::gossip::detail {

inline constexpr std::size_t max_metadata = 512;

/// What a member says of itself; nobody else does.
struct own_words {
    std::uint32_t version = 0; ///< grows with each change; compared around the circle of 2^32
    bool left = false;         ///< it has said goodbye
    bool waits = false;        ///< for its application to let the receiver in
    std::uint64_t incarnation = 0;
    std::uint64_t schema = 0; ///< of its state
    std::string_view name;
    std::string_view zone;
    bytes_view metadata;
    bool takes_messages = false;
    std::uint8_t handover = 0;      ///< see handover_flags
    bool takes_guards = false;      ///< true for every engine; only those of 0.9 look at it
    std::uint64_t capabilities = 0; ///< see capability

    std::size_t bytes() const {
        return 2 + 4 + 1 + 10 + 8 + 6 + 10 + name.size() + zone.size() + metadata.size();
    }
    void write(wire::writer& w) const {
        const std::size_t body = w.begin_sized();
        const auto flags =
            static_cast<std::uint8_t>((left ? 1 : 0) | (waits ? 2 : 0) | (takes_messages ? 4 : 0) |
                                      handover | (takes_guards ? 64 : 0));
        putter{w}.fixed(version, flags).varint(incarnation).fixed(schema);
        putter{w}.text(name).text(zone).bytes(metadata);
        if (capabilities != 0) w.varint(capabilities);
        w.end_sized(body);
    }
    void read(wire::reader& r) {
        const std::byte* outer = r.narrow(r.length());
        std::uint8_t flags = 0;
        getter{r}.fixed(version, flags).varint(incarnation).fixed(schema);
        getter{r}.text(name).text(zone).bytes(metadata);
        capabilities = r.left() == 0 ? 0 : r.varint();
        left = (flags & 1U) != 0;
        waits = (flags & 2U) != 0;
        takes_messages = (flags & 4U) != 0;
        handover = flags & handover_flags::all;
        takes_guards = (flags & 64U) != 0;
        if (metadata.size() > max_metadata) r.fail(wire::errc::too_large);
        if (name.empty() || version == 0) r.fail(wire::errc::bad_value);
        r.raw(r.left());
        r.widen(outer);
    }
};

/// ping and ack. What follows is not membership's.
struct probe_message {
    enum flag : std::uint8_t { says_words = 1, doubts = 2, filled = 4 };
    static constexpr std::size_t fixed_bytes = 1 + 1 + 4 + 2 + 4;

    std::uint8_t flags = 0;
    std::uint32_t nonce = 0;  ///< of the question; 0: an ack that nobody has asked for
    std::uint16_t has = 0;    ///< the end of the version of the receiver's words that are known
    std::uint32_t roster = 0; ///< a hash of all that are live for the sender
    std::optional<own_words> words;

    void write(wire::writer& w) const {
        putter{w}.fixed(flags, nonce, has, roster);
        if (words) words->write(w);
    }
    void read(wire::reader& r) {
        getter{r}.fixed(flags, nonce, has, roster);
        if ((flags & says_words) != 0) words.emplace().read(r);
    }
};

/// Hand this datagram on to that member.
struct carry_message {
    static constexpr kind of = kind::carry;
    std::uint64_t run = 0;
    std::string_view address;
    bytes_view datagram;

    static void layout(auto& m, auto io) { io.fixed(m.run).text(m.address).bytes(m.datagram); }
};
struct carried_message {
    static constexpr kind of = kind::carried;
    bytes_view datagram; ///< empty: the answer of a helper, which has handed a ping on

    static void layout(auto& m, auto io) { io.bytes(m.datagram); }
};

/// What the sender has found out itself of somebody else.
struct hint {
    enum class state : std::uint8_t { there, silent, dead };
    std::uint64_t run = 0;
    state is = state::there;
    std::string_view address;

    std::size_t bytes() const { return 8 + 1 + 2 + address.size(); }
    void write(wire::writer& w) const { putter{w}.fixed(run, is).text(address); }
    void read(wire::reader& r) {
        getter{r}.fixed(run, is).text(address);
        is = (std::min)(is, state::dead);
    }
};
struct hints_message {
    static constexpr kind of = kind::hints;
    std::vector<hint> hints;

    static void layout(auto& m, auto io) { io.list(m.hints, 10); }
};

struct sync_message {
    static constexpr kind of = kind::sync;
    std::uint8_t from = 0;   ///< buckets before it, and in it
    std::uint64_t after = 0; ///< runs up to this, are not asked for
    bucket_sums sums{};

    static void layout(auto& m, auto io) {
        io.fixed(m.from, m.after);
        for (auto& each : m.sums) io.fixed(each);
    }
};
struct page_message {
    static constexpr kind of = kind::page;
    std::uint8_t next = 0; ///< where to go on; `buckets` at the end
    std::uint64_t after = 0;
    std::vector<hint> hints;

    static void layout(auto& m, auto io) { io.fixed(m.next, m.after).list(m.hints, 10); }
};

/// Whether the body begins with a message of this type; what follows it is `rest`.
template <class Message>
bool decode_front(bytes_view body, Message& out, bytes_view& rest) {
    wire::reader r(body);
    getter{r}.part(out);
    rest = r.ok() ? r.raw(r.left()) : bytes_view{};
    return r.ok();
}

} // namespace joinery::gossip::detail
