// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/text/calendar_reader.hpp"
#include "detail/text/decimal.hpp"
#include "detail/text/digits.hpp"
#include "detail/text/field_text.hpp"
#include "detail/text/fixed_time.hpp"
#include "notation.hpp"
#include "timestamp.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>

namespace joinery::stream {

namespace detail {

/// Whether digits begin as 20260403 does. As Unix time they would be before 1977 or after 2570.
constexpr bool is_compact_date(std::string_view text) {
    return (text.size() == 8 || text.size() == 12 || text.size() == 14) &&
           (text.starts_with("19") || text.starts_with("20") || text.starts_with("21")) &&
           text.find_first_not_of("0123456789") == std::string_view::npos;
}

/// Returns why a count of units is no time, or null.
inline const char* read_count(const decimal& count, time_format unit, written_time& found) {
    constexpr const char* out_of_range = "is not a time between the years 0 and 9999";
    std::uint64_t whole = 0;
    if (count.scaled(0, whole) == decimal::fit::too_large) return out_of_range;
    const bool is_guessed = unit < time_format::unix_seconds;
    if (is_guessed) {
        if (count.negative() || whole < 100'000'000)
            return "is a time in an unknown unit: pass stream::time_format::unix_seconds, "
                   "unix_milliseconds or spreadsheet_days";
        unit = whole < 100'000'000'000           ? time_format::unix_seconds
               : whole < 100'000'000'000'000     ? time_format::unix_milliseconds
               : whole < 100'000'000'000'000'000 ? time_format::unix_microseconds
                                                 : time_format::unix_nanoseconds;
    }
    if (unit == time_format::spreadsheet_days) {
        if (count.negative() || whole > 2'958'465) return out_of_range;
        count.scaled(10, whole); // rounded below, since a second is no decimal fraction of a day
        const std::chrono::milliseconds since_1899((whole * 108 + 6250) / 12500);
        found = {.time = timestamp(since_1899 - std::chrono::days(25569)), .is_local = true};
        return nullptr;
    }
    const int steps = static_cast<int>(unit) - static_cast<int>(time_format::unix_seconds);
    const decimal::fit fit = count.scaled(3 - 3 * steps, whole);
    const std::uint64_t limit = count.negative() ? 62'167'219'200'000 : 253'402'300'800'000;
    if (fit == decimal::fit::too_large || whole >= limit) return out_of_range;
    auto since_1970 = static_cast<std::int64_t>(whole);
    if (count.negative()) since_1970 = -since_1970 - (fit == decimal::fit::fraction ? 1 : 0);
    found.time = timestamp(std::chrono::milliseconds(since_1970));
    found.is_doubtful = is_guessed && (whole < 1'000'000'000'000 || whole >= 10'000'000'000'000);
    return nullptr;
}

[[gnu::noinline]] inline const char* read_time(std::string_view text, time_format format,
                                               written_time& found, time_context context = {}) {
    text = without_spaces(text);
    if (text.empty()) return "is empty, and a time is needed";
    if (text.front() == '[' && text.back() == ']') text = text.substr(1, text.size() - 2);
    const bool calendar = (text.size() > 4 && text[4] == '-') ||
                          (text.size() > 2 && text[2] == '/') ||
                          (format < time_format::unix_seconds && is_compact_date(text));
    if (decimal count; !calendar && count.read(text, decimal_mark::usual) == nullptr)
        return read_count(count, format, found);
    return calendar_reader(text, format, context).read(found);
}

/// Reads the Unix time of our age in seconds or milliseconds. False for any other text.
[[gnu::always_inline]] inline bool read_unix_time(std::string_view text, time_format format,
                                                  std::int64_t& since_1970) {
    const bool in_seconds = text.size() == 10;
    const auto unit = in_seconds ? time_format::unix_seconds : time_format::unix_milliseconds;
    if (!in_seconds && text.size() != 13) return false;
    if (text[0] == '0' || (format >= time_format::unix_seconds && format != unit)) return false;
    std::uint64_t count = 0;
    if (!read_digits(text, count)) return false;
    since_1970 = static_cast<std::int64_t>(in_seconds ? count * 1000 : count);
    return true;
}

/// Whether a number may be 260403140509 for 3 April 2026, also with milliseconds or microseconds.
inline bool is_short_date(std::string_view text) {
    text.remove_prefix((std::min)(text.size(), text.find_first_of("0123456789")));
    const std::size_t digits = (std::min)(text.size(), text.find_first_not_of("0123456789"));
    written_time ignored;
    return (digits == 12 || digits == 15 || digits == 18) &&
           calendar_reader(text.substr(0, 12), {}).read("%y%m%d%H%M%S", {}, ignored) == nullptr;
}

inline constexpr const char* date_or_unix_time =
    "is a date or Unix time: pass {.pattern = \"%y%m%d%H%M%S\"}, or a unit such as "
    "stream::time_format::unix_milliseconds";

/// Like parse_time, but takes a short date for Unix time. The formats call this, since the results
/// of stored jobs depend on it.
[[gnu::always_inline]] inline written_time guess_time(std::string_view text, time_format format,
                                                      std::string_view field = {}) {
    if (std::int64_t since_1970 = 0; read_unix_time(text, format, since_1970))
        return {.time = timestamp(std::chrono::milliseconds(since_1970))};
    written_time found;
    if (read_fixed_time(text, found)) return found;
    if (const char* cause = read_time(text, format, found)) refuse_value(field, text, cause);
    return found;
}

} // namespace detail

/// Reads a time in one of the spellings of docs/extras/formats.md, rounded down to milliseconds.
/// Without a zone it is UTC. Throws bad_field, which names `field`, if the text is no time or is
/// ambiguous. It knows no job: message::parse_time has the job's zone and rules, and patterns.
[[gnu::always_inline]] inline timestamp parse_time(std::string_view text,
                                                   time_format format = time_format::usual,
                                                   std::string_view field = {}) {
    const detail::written_time found = detail::guess_time(text, format, field);
    if (found.is_doubtful && detail::is_short_date(text))
        detail::refuse_value(field, text, detail::date_or_unix_time);
    return found.time;
}

} // namespace joinery::stream
