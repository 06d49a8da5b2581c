// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../detail/aggregate/exact_sum.hpp"
#include "../detail/aggregate/numbers.hpp"

#include <cstdint>
#include <string_view>

namespace joinery::stream {

/// A field that adds integers exactly. A record that would make it overflow is a bad record.
class sum : public detail::exact_sum {
public:
    static constexpr std::string_view schema_name = "sum";

    std::int64_t value() const { return total(); }
    void combine(const sum& other) { exact_sum::combine(other); }

    static input take(const auto& given) { return detail::as_integer<std::int64_t>(given); }
};

} // namespace joinery::stream
