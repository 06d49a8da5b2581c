// SPDX-License-Identifier: Apache-2.0
#pragma once

// The replica id that all writers of a record share with `only_store`, and the receipts of its
// latest updates. Both are slots of crdt_record::updates; see docs/internals/store-formats.md.

#include "../../crdt/g_counter.hpp"

#include <algorithm>
#include <array>
#include <cstdint>

namespace joinery::storage::detail {

inline crdt::replica_id shared_id() {
    static const auto id = crdt::replica_id::of("records", 0);
    return id;
}

template <class T>
bool mentions_shared_id(const T& delta) {
    wire::writer all, id;
    wire::put(all, delta);
    wire::put(id, shared_id());
    return !std::ranges::search(all.bytes(), id.bytes()).empty();
}

/// Identifies one write under the shared id, and so all that came before it.
///
/// Invariant  each attempt has a new nonce: a retry may follow a failover, in another history.
struct receipt {
    static constexpr std::uint64_t ring_size = 8;

    std::uint64_t number = 0; ///< of the update; 0: there was none
    std::uint64_t nonce = 0;

    static receipt latest(const crdt::g_counter& updates) {
        const std::uint64_t count = updates.slot(shared_id());
        return {count, updates.slot(slot_of(count))};
    }
    /// Counts an update, whose receipt replaces the oldest.
    static receipt append(crdt::g_counter& updates, std::uint64_t random) {
        updates.increment(shared_id());
        const receipt oldest = latest(updates);
        const crdt::replica_id slot = slot_of(oldest.number);
        updates = updates.difference(crdt::g_counter().increment(slot, oldest.nonce)); // erases it
        updates.increment(slot, std::max<std::uint64_t>(random >> 1U, 1));
        return latest(updates);
    }

    bool is_in(const crdt::g_counter& updates) const {
        return number == 0 || updates.slot(slot_of(number)) == nonce;
    }
    /// The ring has wrapped around, so the absence of this receipt proves nothing.
    bool has_expired(const crdt::g_counter& updates) const {
        return latest(updates).number >= number + ring_size;
    }
    friend bool operator==(const receipt&, const receipt&) = default;

private:
    static crdt::replica_id slot_of(std::uint64_t update) {
        static const auto ring = [] {
            std::array<crdt::replica_id, ring_size> ids;
            for (std::size_t i = 0; i < ring_size; ++i)
                ids[i] = crdt::replica_id::of("records", 1 + i);
            return ids;
        }();
        return ring[update % ring_size];
    }
};

/// Two such records may use one dot for two events, and must not be merged.
inline bool histories_differ(const crdt::g_counter& a, const crdt::g_counter& b) {
    const receipt ours = receipt::latest(a), theirs = receipt::latest(b);
    return ours.number != 0 && theirs.number != 0 && ours != theirs;
}

} // namespace joinery::storage::detail
