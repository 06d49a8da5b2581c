// SPDX-License-Identifier: Apache-2.0
// The framing of a link between sets, written from its page, for tests that stand in for a peer.
#pragma once

#include <joinery/wire/hash.hpp>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace link_framing {

using bytes = std::vector<std::byte>;

enum kind : std::uint8_t {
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
};

/// An empty name is left out.
inline bytes body_of(unsigned what, std::string_view name, std::span<const std::byte> rest = {}) {
    joinery::wire::writer w;
    w.u8(static_cast<std::uint8_t>(what));
    if (!name.empty()) w.varint(name.size());
    w.raw(std::as_bytes(std::span(name)));
    w.raw(rest);
    return w.take();
}
inline kind kind_of(const bytes& body) { return static_cast<kind>(body.front()); }
/// Empty for a kind without one.
inline std::string name_in(const bytes& body) {
    if (kind_of(body) < push || kind_of(body) > announce) return {};
    joinery::wire::reader r{std::span(body).subspan(1)};
    const auto name = r.raw(r.length());
    return {reinterpret_cast<const char*>(name.data()), name.size()};
}

/// Frames the messages of one direction.
struct framer {
    std::uint32_t count = 0;

    bytes operator()(std::span<const std::byte> body) {
        joinery::wire::writer w;
        w.varint(body.size());
        w.raw(body);
        w.fixed32(static_cast<std::uint32_t>(joinery::wire::content_hash64(body) + count++));
        return w.take();
    }
};

/// Precondition: the stream has only whole messages.
inline std::vector<bytes> bodies_of(std::span<const std::byte> stream) {
    std::vector<bytes> bodies;
    for (joinery::wire::reader r(stream, {.max_bytes = stream.size()}); r.left() != 0;) {
        const auto body = r.raw(r.length());
        bodies.emplace_back(body.begin(), body.end());
        r.fixed32();
    }
    return bodies;
}

} // namespace link_framing
