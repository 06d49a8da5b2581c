// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "messages.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

/// What keeps documents without a hash key apart. An id of 0 is none.
///
/// Invariant  a stored_document has stored an id before it names it or relies on it (D17).
/// Source     "Server ids" in docs/internals/sync-protocol.md.
struct server_ids {
    static constexpr std::size_t max_replaced = 16;

    std::uint64_t own = 0;     ///< as old as the record, so that each backup has it
    std::uint64_t adopted = 0; ///< from the first server that has named one, or from the options
    bool has_named_own = false;
    /// Some of the dots that the record had when it got `own`. Only a record of 0.9 had any.
    sync_blob origin;
    std::vector<std::uint64_t> replaced; ///< the ids that it has adopted before, oldest first

    /// The id that the document goes by.
    std::uint64_t current() const { return adopted == 0 && has_named_own ? own : adopted; }
    /// Whether it has gone by this id before, so that its clients may still have it.
    bool is_former(std::uint64_t id) const {
        if (id == current()) return false;
        return (has_named_own && id == own) || std::ranges::find(replaced, id) != replaced.end();
    }
    /// The former id that a request with these capabilities is tagged with; else its own, if that
    /// is a former one; else 0.
    std::uint64_t former_for(std::uint64_t capabilities) const {
        for (const std::uint64_t id : replaced)
            if (tag_of(id) == (capabilities & sync_capability::server_tag)) return id;
        return is_former(own) ? own : 0;
    }

    void adopt(std::uint64_t id) {
        if (adopted != 0) replaced.push_back(adopted);
        std::erase(replaced, id);
        if (replaced.size() > max_replaced) replaced.erase(replaced.begin());
        adopted = id;
    }

    /// Whether a request with these capabilities may be meant for this document.
    bool admits(std::uint64_t capabilities) const {
        const std::uint64_t tag = capabilities & sync_capability::server_tag;
        if (tag == 0) return true;
        // A backup may be older than the first reply that has named `own`.
        if (current() == 0) return own == 0 || tag == tag_of(own);
        return tag == tag_of(current()) || tag == tag_of(former_for(capabilities));
    }
    /// The bits of sync_capability::server_tag for an id.
    static std::uint64_t tag_of(std::uint64_t id) {
        constexpr std::uint64_t lowest_bit = std::uint64_t{1} << 32U;
        return id == 0 ? 0 : (wire::mix(id) & sync_capability::server_tag) | lowest_bit;
    }

    void write(wire::writer& w) const {
        putter{w}.fixed(own, adopted, has_named_own).part(origin);
        if (!replaced.empty()) putter{w}.list(replaced, sizeof adopted);
    }
    void read(wire::reader& r) {
        getter{r}.fixed(own, adopted, has_named_own).part(origin);
        if (r.left() != 0) getter{r}.list(replaced, sizeof adopted);
    }
};

} // namespace joinery::gossip::detail
