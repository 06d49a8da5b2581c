// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/entries.hpp"
#include "../../../crdt/version_vector.hpp"
#include "../engine_core.hpp"
#include "../state/state_port.hpp"
#include "stored_state.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

/// What the core of a replica asks of the state, beyond what its engine does.
class replica_port : public state_port {
public:
    // A start
    /// Where recovery puts what it reads. The next two calls take it from there.
    virtual stored_port& stored() = 0;
    /// Makes that the state. `seed` is the engine's.
    virtual void start(engine_core& engine, std::uint64_t seed) = 0;
    /// Makes that the state, joined with the withheld updates as the work of another id.
    virtual void rename_withheld(crdt::replica_id from, crdt::replica_id to) = 0;
    /// Hands the engine the updates that a lone_start has withheld.
    virtual void spread_withheld() = 0;

    virtual bool has_presence_field() const = 0;

    /// How many updates are known of each id.
    virtual const crdt::version_vector& numbers() const = 0;
    virtual void merge_numbers(crdt::version_vector more) = 0;

    // Handing on ids
    /// Hashes of an estate: of its entries in groups by id, and last of its cancellations.
    using estate_sums = std::array<std::uint64_t, 513>;
    /// Of the estate of an id as it is here. O(n).
    virtual estate_sums sum_estate(crdt::replica_id id) const = 0;
    /// The size of the encoded state. O(n).
    virtual std::size_t encoded_bytes() const = 0;
    /// See crdt::estate. With the sums of another replica, it omits what that one has. O(n).
    virtual std::vector<std::byte> encode_estate(crdt::replica_id id,
                                                 const estate_sums* known) const = 0;
    /// The live dots here that an estate lacks; no bytes if it cancels nothing.
    virtual std::vector<std::byte> guard_of(bytes_view estate) const = 0;

    // For the journal
    virtual bool has_received() const = 0;
    /// Hands over what others have added since the last call. False, and nothing, if an exception
    /// has lost a part of it.
    virtual bool take_received(pieces each) = 0;
    virtual std::vector<std::byte> snapshot(snapshot_head head, bool with_state) const = 0;
    virtual std::vector<std::byte> next_piece(crdt::detail::piece_cursor& at,
                                              std::size_t entries) const = 0;
};

} // namespace joinery::gossip::detail
