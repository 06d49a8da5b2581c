// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/quantile_sketch.hpp"
#include "../detail/aggregate/numbers.hpp"

namespace joinery::stream {

/// A field with the distribution of numbers: at(0.99) is within 0.79 % of their 99th percentile.
struct quantiles : crdt::quantile_sketch {
    using input = double;
    using item = double;

    static input take(const auto& given) { return detail::as_double(given); }
};

} // namespace joinery::stream
