// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../own_bytes.hpp"
#include "../sync/messages.hpp"
#include "account.hpp"
#include "names.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string_view>
#include <vector>

// docs/internals/document-set.md is normative.
namespace joinery::gossip::detail::sets {

inline constexpr std::uint64_t link_version = 1;

/// The first byte of a message. A name follows from `push` to `announce`.
enum class message_kind : std::uint8_t {
    client_hello,
    server_hello,
    compare,
    push,
    fetch,
    request,
    erase,
    change,
    stale,
    announce,
    reply,
    credit,
    probe,
    idle,
    server_ids,
    close,
};

inline bool is_known(message_kind kind) { return kind <= message_kind::close; }
inline bool has_name(message_kind kind) {
    return kind >= message_kind::push && kind <= message_kind::announce;
}

/// Whether more questions about the same document are likely to follow this one, so that the
/// server keeps it open until `idle` (rule S2). `size` is that of the message's body.
inline bool keeps_document_open(message_kind kind, std::size_t size) {
    constexpr std::size_t large_push = 4096;
    return kind == message_kind::request || (kind == message_kind::push && size >= large_push);
}

/// The first byte of a reply.
enum class verdict : std::uint8_t {
    answered,    ///< the outcome of a push follows, or the reply to a request
    equal,       ///< to the fingerprint of a fetch
    whole,       ///< the fingerprint and the state follow
    large,       ///< the document differs, and needs a session
    erased,      ///< now or earlier
    denied,      ///< an erasure
    unavailable, ///< the document cannot be opened
};

/// Ends the link on which it is thrown, with its text as the reason.
class link_failure : public std::runtime_error {
public:
    using runtime_error::runtime_error;
};

/// The same for a peer that no new link would suit either.
class link_mismatch : public link_failure {
public:
    using link_failure::link_failure;
};

inline void expect(bool holds) {
    if (!holds) throw link_failure("the peer has broken the protocol");
}

/// Reads what follows a message's name. Later releases may add more at its end.
template <class Body>
Body decoded(bytes_view rest) {
    Body body;
    wire::reader r(rest, limits_of_own_bytes({}));
    getter{r}.part(body);
    expect(r.ok());
    return body;
}

struct varint_body {
    std::uint64_t value = 0;

    static void layout(auto& m, auto io) { io.varint(m.value); }
};

struct server_list {
    std::vector<std::uint64_t> ids;

    static void layout(auto& m, auto io) { io.list(m.ids, sizeof(std::uint64_t)); }
};

struct server_hello {
    static constexpr std::size_t max_bytes = std::size_t{1} << 20U;

    struct grant {
        std::string_view key;
        right level = right::none;

        static void layout(auto& m, auto io) { io.text(m.key).fixed(m.level); }
    };

    std::uint64_t version = link_version;
    std::uint64_t state_name = 0; ///< as in a sync_identity
    std::uint64_t accepted_name = 0;
    server_list servers;
    std::uint32_t user = 0;
    std::uint32_t salt = 0;
    std::uint64_t root = 0;
    std::vector<grant> grants;

    static void layout(auto& m, auto io) {
        io.varint(m.version, m.state_name, m.accepted_name).part(m.servers);
        io.fixed(m.user, m.salt, m.root).list(m.grants, 2);
    }
};

struct announce_body {
    static constexpr std::size_t max_value = 1024;

    std::uint64_t id = 0;
    std::string_view user;
    bytes_view value; ///< empty: withdrawn

    static void layout(auto& m, auto io) { io.fixed(m.id).text(m.user).bytes(m.value); }
};

/// A message without its checksum, which depends on the link. Many links can share it.
class message {
public:
    using pointer = std::shared_ptr<const message>;

    /// The least bytes of length and checksum.
    static constexpr std::size_t overhead = 5;

    /// `name` counts only for a kind that has one.
    static pointer of(message_kind kind, std::string_view name, bytes_view rest = {}) {
        auto made = std::make_shared<message>();
        wire::writer w;
        w.reserve(2 + name.size() + 1 + rest.size());
        putter{w}.fixed(kind);
        if (has_name(kind)) putter{w}.text(name);
        w.raw(rest);
        made->body_ = w.take();
        made->hash_ = static_cast<std::uint32_t>(wire::content_hash64(made->body_));
        return made;
    }
    template <class Body>
    static pointer with(message_kind kind, std::string_view name, const Body& body) {
        wire::writer w;
        putter{w}.part(body);
        return of(kind, name, w.bytes());
    }

    message_kind kind() const { return static_cast<message_kind>(body_.front()); }
    std::size_t size() const { return body_.size(); }
    /// With the number of earlier messages in its checksum, a dropped one ends the link.
    void write(wire::writer& w, std::uint32_t earlier) const {
        putter{w}.bytes(body_).fixed(static_cast<std::uint32_t>(hash_ + earlier));
    }

private:
    std::vector<std::byte> body_;
    std::uint32_t hash_ = 0;
};

} // namespace joinery::gossip::detail::sets
