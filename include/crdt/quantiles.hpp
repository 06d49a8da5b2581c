// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/counter/replica_sketches.hpp"
#include "quantile_sketch.hpp"

#include <cstdint>
#include <string_view>

namespace joinery::crdt {

/// Quantiles of the numbers that all replicas have counted.
///
/// State      a quantile_sketch and its version for each replica.
/// Join       replica by replica, the later version; of equal versions the greater bytes.
/// Value      total(), the sketches combined, with the error of one: 1/128 of the quantile.
/// Cost       add and insert O(log buckets), as the sketch's add. A delta is the whole sketch: to
///            send it, or to keep it beyond the next add, costs O(buckets), so add batches.
///            Reading O(replicas × buckets).
/// Source     Masson et al. 2019, DDSketch.
class quantiles : public detail::replica_sketches<quantiles, quantile_sketch> {
public:
    static constexpr std::string_view schema_name = "quantiles";

    using replica_sketches::add;
    /// Counts a number and returns the delta. Throws not_finite.
    quantiles add(replica_id self, double value) {
        return change(self, [&](quantile_sketch& own) { own.add(value); });
    }
    /// The same without the cost of a delta, for a state that is sent whole.
    void insert(replica_id self, double value) {
        change_in_place(self, [value](quantile_sketch& sketch) { sketch.add(value); });
    }

    /// See quantile_sketch.
    double at(double q) const { return total().at(q); }
    std::uint64_t count() const { return total().count(); }

    quantiles() = default;
    friend bool operator==(const quantiles&, const quantiles&) = default;
};

} // namespace joinery::crdt
