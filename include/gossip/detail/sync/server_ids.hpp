// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "messages.hpp"

#include <cstdint>

namespace joinery::gossip::detail {

/// What keeps documents without a hash key apart. An id of 0 is none.
///
/// Invariant  a stored_document has stored an id before it names it or relies on it (D17).
/// Source     "Server ids" in docs/internals/sync-protocol.md.
struct server_ids {
    std::uint64_t own = 0;     ///< as old as the record, so that each backup has it
    std::uint64_t adopted = 0; ///< from the first server that has named one, or from the options
    bool has_named_own = false;
    /// Some of the dots that the record had when it got `own`. Only a record of 0.9 had any.
    sync_blob origin;

    /// The id that the document goes by.
    std::uint64_t current() const { return adopted == 0 && has_named_own ? own : adopted; }
    /// Its clients may still have this one.
    std::uint64_t former() const { return has_named_own && own != current() ? own : 0; }

    /// Whether a request with these capabilities may be meant for this document.
    bool admits(std::uint64_t capabilities) const {
        const std::uint64_t tag = capabilities & sync_capability::server_tag;
        return tag == 0 || current() == 0 || tag == tag_of(current()) || tag == tag_of(former());
    }
    /// The bits of sync_capability::server_tag for an id.
    static std::uint64_t tag_of(std::uint64_t id) {
        constexpr std::uint64_t lowest_bit = std::uint64_t{1} << 32U;
        return id == 0 ? 0 : (wire::mix(id) & sync_capability::server_tag) | lowest_bit;
    }

    static void layout(auto& m, auto io) {
        io.fixed(m.own, m.adopted, m.has_named_own).part(m.origin);
    }
};

} // namespace joinery::gossip::detail
