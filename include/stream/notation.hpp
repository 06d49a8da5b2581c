// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <stdexcept>

namespace joinery::stream {

/// What separates the whole part of a number from its fraction.
enum class decimal_mark : std::uint8_t {
    usual,       ///< as the value shows it; 1.234 has a fraction, and 1,234 is refused
    point,       ///< 1,234.5
    comma,       ///< 1.234,5
    unknown,     ///< as the value shows it; 1.234 and 1,234 are refused
    likely_point ///< 1.234 has a fraction; 12,5 and 1,234 are refused
};

/// How to read a time that does not show it. Times that show it are read with any of these.
enum class time_format : std::uint8_t {
    usual,       ///< 03/04/2026 and numbers below 100,000,000 are refused
    day_first,   ///< 03/04/2026 is in April
    month_first, ///< 03/04/2026 is in March
    unix_seconds,
    unix_milliseconds,
    unix_microseconds,
    unix_nanoseconds,
    spreadsheet_days ///< days since 30 December 1899, as in Excel and LibreOffice
};

/// How a source writes numbers and times.
struct notation {
    decimal_mark decimal = decimal_mark::usual;
    time_format time = time_format::usual;
};

/// A field is missing, or its value is not what was asked for. what() names field, value and cause.
class bad_field : public std::invalid_argument {
public:
    using std::invalid_argument::invalid_argument;
};

} // namespace joinery::stream
