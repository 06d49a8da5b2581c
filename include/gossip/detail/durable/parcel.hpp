// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../engine_parts.hpp"
#include "replica_port.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace joinery::gossip::detail {

/// The first byte of a message on a handover channel.
enum class handover_kind : std::uint8_t {
    offer = 1,
    want = 2,
    parcel = 3,
    guarded_parcel = 4,
    want_sums = 5,
    sums = 6,
    reduced_parcel = 7
};

/// A replica id on its way to another process, with all that is needed to write under it.
struct parcel {
    crdt::replica_id id;
    std::uint64_t number = 0; ///< of its updates
    bytes_view estate;        ///< a nested delta; see crdt::estate
    bytes_view guard = {};    ///< of its cancellations, if it has any; see cancellations.hpp
    bool is_reduced = false;  ///< the estate omits what the state of the parcel's holder has

    std::vector<std::byte> encoded() const {
        wire::writer w;
        if (is_reduced) putter{w}.fixed(handover_kind::reduced_parcel);
        if (guard.empty())
            putter{w}.fixed(handover_kind::parcel);
        else
            putter{w}.fixed(handover_kind::guarded_parcel).bytes(guard);
        putter{w}.part(id).varint(number);
        w.raw(estate);
        return w.take();
    }
    static std::optional<parcel> decoded(bytes_view message) {
        parcel made;
        wire::reader r(message);
        handover_kind what{r.u8()};
        made.is_reduced = what == handover_kind::reduced_parcel;
        if (made.is_reduced) what = handover_kind{r.u8()};
        if (what == handover_kind::guarded_parcel) {
            getter{r}.bytes(made.guard);
            if (made.guard.empty()) return std::nullopt;
        } else if (what != handover_kind::parcel) {
            return std::nullopt;
        }
        getter{r}.part(made.id).varint(made.number);
        if (!r.ok() || made.number == 0) return std::nullopt;
        made.estate = r.raw(r.left());
        return made;
    }

    bool waits_for_guard(const state_port& state) const {
        return !guard.empty() && state.has_seen(guard) == state_port::seen::no;
    }
    /// Whether the state has the whole estate afterwards. Precondition: !waits_for_guard(state).
    template <class Void>
    bool merge_into(basic_engine_parts<Void>& core, replica_port& state) const {
        if (!is_reduced || !estate.empty()) {
            member source; // the one that packed it has left
            source.known.name = core.peers.settings.name;
            const auto merged = core.merger.take(core.with(state), source, estate, delta_of::item);
            if (merged.grew) core.peers.report(incident::unsent_change);
            if (merged.what != merger::outcome::joined || merged.partial) return false;
        }
        return state.numbers().get(id) == number;
    }
};

} // namespace joinery::gossip::detail
