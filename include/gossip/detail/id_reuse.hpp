// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/replica_id.hpp"

#include <cstdint>
#include <optional>

namespace joinery::gossip::detail {

/// Decides whether an engine runs under an id whose earlier writes it does not have.
///
/// Invariant  it says so once a start: the next id is random, and no peer can force another.
class id_reuse {
public:
    /// Of the about_you_message by which a peer says that it has met another run of this id.
    static constexpr std::uint64_t nonce = ~std::uint64_t{1};

    /// Replicas never begin: they ask their peers before they tell anything.
    void begin() {
        *this = {};
        is_watching_ = true;
    }
    /// The program has loaded a state, which may have all writes of earlier runs.
    void note_loaded_state() { has_loaded_ = true; }
    /// An update before the first datagram may load a state, and its delta cannot prove otherwise.
    /// It counts as a load under a random incarnation, which only a lease repeats. Under a
    /// constant, it must be the first update and make several entries (`is_bulk`).
    void note_early_update(std::uint64_t incarnation, bool is_bulk) {
        if (incarnation >= min_random || is_bulk) note_loaded_state();
    }
    void note_earlier_run() { has_run_before_ = true; }
    void note_lost_writes() { has_lost_writes_ = true; }

    /// The id whose writes to look for in a received delta. Items name their origin, so they need
    /// that only once an earlier run is known.
    std::optional<crdt::replica_id> id_to_check(crdt::replica_id self, bool repairs) const {
        if (is_watching_ && (repairs || has_run_before_)) return self;
        return std::nullopt;
    }
    bool is_found() const {
        return is_watching_ && (has_lost_writes_ || (has_run_before_ && !has_loaded_));
    }
    void end() { is_watching_ = false; }

private:
    static constexpr std::uint64_t min_random = 1U << 16U; ///< smaller ones are likely constants

    bool is_watching_ = false;
    bool has_loaded_ = false;
    bool has_run_before_ = false;
    bool has_lost_writes_ = false;
};

} // namespace joinery::gossip::detail
