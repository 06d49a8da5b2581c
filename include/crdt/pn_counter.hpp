// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/brief/counters.hpp"
#include "detail/counter/other_slots.hpp"
#include "detail/counter/replica_counts.hpp"
#include "detail/counter/signed_int128.hpp"
#include "error.hpp"

#include <concepts>
#include <cstdint>
#include <string_view>

namespace joinery::crdt {

/// Counter that goes up and down.
///
/// State      replica -> what it added and what it took away, two sums that only grow.
/// Join       pointwise maximum of both.
/// Value      added less taken away, exact and signed, in 128 bits.
/// Invariant  no slot holds two zeros or a sum above 2^63 - 1.
/// Cost       increment, decrement O(log replicas), merge O(replicas), of a delta
///            O(|δ| log replicas).
/// Source     Shapiro et al. 2011, INRIA RR-7506, specification 7.
class pn_counter : public detail::slot_lattice<pn_counter, detail::replica_pairs> {
public:
    static constexpr std::string_view schema_name = "pn_counter";

    /// Adds `amount` at `self` and returns the delta; 0 gives bottom.
    /// Throws negative_amount or counter_exhausted with the state unchanged.
    template <std::integral Amount = std::uint64_t>
    pn_counter increment(replica_id self, Amount amount = 1) {
        return raise_sum(self, &detail::count_pair::up, amount);
    }

    /// Takes `amount` away at `self` and returns the delta; as increment otherwise.
    template <std::integral Amount = std::uint64_t>
    pn_counter decrement(replica_id self, Amount amount = 1) {
        return raise_sum(self, &detail::count_pair::down, amount);
    }

    int128 value() const {
        int128 sum = 0;
        for (const auto& slot : slots_.all())
            sum += static_cast<int128>(slot.count.up) - static_cast<int128>(slot.count.down);
        return sum;
    }

    /// What one replica added, and what it took away.
    std::uint64_t added(replica_id id) const { return slots_.get(id).up; }
    std::uint64_t taken(replica_id id) const { return slots_.get(id).down; }

    /// See crdt::footprint.
    gauge footprint(replica_id self) const {
        const auto mine = slots_.get(self);
        const detail::other_slots others(slots_, mine);
        return {mine.up, mine.down, others.count, others.sum};
    }
    bool explains(const gauge& earlier, const pn_counter& delta, replica_id self) const {
        const auto mine = slots_.get(self), theirs = delta.slots_.get(self);
        return mine.up == (std::max)(earlier[0], theirs.up) &&
               mine.down == (std::max)(earlier[1], theirs.down) &&
               detail::other_slots(slots_, mine)
                   .follow_from(earlier[2], earlier[3], {delta.slots_, theirs});
    }

    pn_counter() = default;
    friend bool operator==(const pn_counter&, const pn_counter&) = default;

private:
    /// Raises one of the two sums of `self`.
    template <class Amount>
    pn_counter raise_sum(replica_id self, std::uint64_t detail::count_pair::* sum, Amount amount) {
        std::size_t place = 0;
        detail::count_pair* const mine = slots_.slot_of(self, place);
        detail::count_pair after;
        after.*sum = detail::raised_by(mine != nullptr ? mine->*sum : 0, amount);
        pn_counter delta;
        if (amount == 0) return delta;
        delta.slots_.set_first(self, after);
        if (mine != nullptr)
            mine->*sum = after.*sum;
        else
            slots_.insert(place, self, after);
        return delta;
    }
};

} // namespace joinery::crdt
