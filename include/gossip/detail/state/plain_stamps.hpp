// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/detail/shared/overruling.hpp"
#include "../../../crdt/entries.hpp"

#include <cstdint>

namespace joinery::gossip::detail {

/// Finds writes that have a Unix time in place of a hybrid stamp, and come to nothing for that.
/// Such stamps are right as long as all writers of a value use them.
struct plain_stamps {
    static constexpr std::uint64_t first_date_ms = 1'000'000'000'000; ///< in 2001

    crdt::stamp_t lost = 0;    ///< such a stamp, which has lost
    crdt::stamp_t winner = 0;  ///< to this hybrid stamp or horizon
    crdt::stamp_t expired = 0; ///< one in an expiring_map, where it counts as a time in 1970

    /// From 2001 in seconds to 2103 in microseconds. Smaller stamps are counters.
    static bool is_unix_time(crdt::stamp_t stamp) {
        return stamp >= first_date_ms / 1000 && stamp < 4200 * first_date_ms;
    }

    /// Looks at the state only for the fields whose greatest stamp in `delta` is a Unix time.
    template <class S>
    void add(const S& state, const S& delta) {
        if constexpr (wire::reflected<S>) {
            wire::for_each_field<S>(
                [&]<class Field>(Field) { add(Field::get(state), Field::get(delta)); });
        } else if constexpr (requires(crdt::overruling& by) { state.find_overruling(delta, by); }) {
            const crdt::stamp_t stamp = crdt::max_stamp(delta);
            if (!is_unix_time(stamp)) return;
            if constexpr (requires { S::lifetime_ms; })
                if (state.horizon() == 0) expired = stamp;
            crdt::overruling found;
            found.add(state, delta);
            if (found.greatest() >> 16U < first_date_ms) return;
            lost = stamp;
            winner = found.greatest();
        }
    }

    bool empty() const { return lost == 0 && expired == 0; }
    /// The stamp that its writer reports at this wall time; 0 if none.
    crdt::stamp_t reported_at(std::uint64_t wall_ms) const {
        return lost == 0 && wall_ms >= first_date_ms ? expired : lost;
    }
    /// The one that a receiver reports. It is in milliseconds and would have won, unlike the old
    /// writes of a program that has changed to hybrid stamps.
    crdt::stamp_t lost_to_earlier() const {
        return lost > winner >> 16U && lost < 5 * first_date_ms ? lost : 0;
    }
};

} // namespace joinery::gossip::detail
