// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../detail/aggregate/exact_sum.hpp"
#include "../detail/aggregate/numbers.hpp"

#include <cstdint>
#include <string_view>

namespace joinery::stream {

/// A field that counts. A record gives it 1, a weight that is not negative, or a condition.
class count : public detail::exact_sum {
public:
    static constexpr std::string_view schema_name = "count";

    std::uint64_t value() const { return static_cast<std::uint64_t>(total()); }
    void combine(const count& other) { exact_sum::combine(other); }

    static input take(const auto& given) {
        const auto times = detail::as_integer<std::int64_t>(given);
        if (times < 0) detail::refuse_number(times, " is negative, which a count cannot be");
        return times;
    }
    void read(wire::reader& r) {
        exact_sum::read(r);
        if (!overflowed() && total() < 0) r.fail(wire::errc::bad_value);
    }
};

} // namespace joinery::stream
