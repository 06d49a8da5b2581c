// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>

namespace joinery::stream::detail {

/// A day of a year that a pattern gives without a month: by its number, or by week and weekday.
struct year_day {
    char directive = 0; ///< j, U, V or W, as of strftime; 0: none
    int number = 0;
    int weekday = -1; ///< Sunday is 0 or 7; none: the first day of the week

    /// Nothing if the year has no such day.
    std::optional<std::chrono::sys_days> in(std::chrono::year year) const {
        using std::chrono::days;
        using std::chrono::sys_days;
        const sys_days new_year = year / 1 / 1;
        const auto if_in_year = [&](sys_days day, sys_days decisive) {
            const bool fits = std::chrono::year_month_day(decisive).year() == year;
            return fits ? std::optional(day) : std::nullopt;
        };
        const sys_days counted = new_year + days(number - 1);
        if (directive == 'j') return if_in_year(counted, counted);

        // Week 1 begins in the year's first seven days, or up to three days earlier in ISO 8601.
        const auto first = directive == 'U' ? std::chrono::Sunday : std::chrono::Monday;
        const sys_days earliest = new_year - days(directive == 'V' ? 3 : 0);
        const sys_days start =
            earliest + (first - std::chrono::weekday(earliest)) + std::chrono::weeks(number - 1);
        const auto wanted =
            weekday < 0 ? first : std::chrono::weekday(static_cast<unsigned>(weekday));
        const sys_days day = start + (wanted - first);
        return if_in_year(day, directive == 'V' ? start + days(3) : day);
    }
};

} // namespace joinery::stream::detail
