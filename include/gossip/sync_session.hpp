// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/random_seed.hpp"
#include "detail/sync/client.hpp"
#include "document.hpp"
#include "sync_status.hpp"

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace joinery::gossip {

/// The client's side of one sync: send request(), pass the reply to receive(), and repeat.
///
/// State      the request that awaits its reply, and what is left to compare, fetch and upload.
/// Invariant  both documents may change between any two calls, and the session may be dropped.
/// Cost       one round trip if the documents are equal, and four to six for a few changes.
///            Bytes grow with the difference and with the causal context.
/// Source     docs/internals/sync-protocol.md.
template <class State>
class sync_session {
public:
    /// Precondition: the document is not moved, assigned to or destroyed while the session is used.
    explicit sync_session(document<State>& local) : sync_session(local, wire::random_seed()) {}
    /// For a test that must repeat. Use another seed for each session.
    sync_session(document<State>& local, std::uint64_t seed) : document_(&local), client_(seed) {}

    /// The next request, or nothing once the session has ended. Until receive() has taken its
    /// reply, each call returns the same bytes, which may be sent again on any connection.
    std::optional<std::vector<std::byte>> request() { return client_.request(document_->port_); }

    /// Takes the reply to request(). Returns false, and ignores it, if it is a late or repeated
    /// one. `accept` is as for document::answer; the session ends if it refuses or throws.
    template <std::predicate<const State&> Accept = detail::accept_all>
    bool receive(std::span<const std::byte> reply, Accept&& accept = {}) {
        auto& port = document_->port_;
        const auto adopt = [&](std::uint64_t id) { port.known_servers.adopt(id); };
        const bool is_taken = client_.receive(port, reply, detail::untyped<State>(accept), adopt);
        document_->call_watches();
        return is_taken;
    }

    sync_status status() const {
        if (!client_.has_ended()) return sync_status::running;
        return detail::meaning_of(client_.outcome()).status;
    }
    /// Why the session does not end as `done`, for a log; else empty.
    std::string_view reason() const { return detail::meaning_of(client_.outcome()).reason; }

private:
    document<State>* document_;
    detail::sync_client client_;
};

} // namespace joinery::gossip
